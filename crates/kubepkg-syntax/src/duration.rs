//! Durations as Go's `time.ParseDuration` reads them and `time.Duration.String` writes them, in signed nanoseconds.

/// The magnitude of the most negative duration.
const LIMIT: u64 = 1 << 63;
const MICROSECOND: u64 = 1_000;
const MILLISECOND: u64 = 1_000 * MICROSECOND;
const SECOND: u64 = 1_000 * MILLISECOND;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;

/// Why a text is not a duration. Callers word the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ParseError<'a> {
    /// A number is missing.
    Syntax,
    /// A number has no unit.
    MissingUnit,
    /// Go has no such unit.
    UnknownUnit(&'a [u8]),
    /// It does not fit 64 bits.
    Overflow,
}

/// Reads a duration such as `1h30m` or `-1.5s`.
///
/// # Errors
/// Go refuses the text too.
pub fn parse(text: &[u8]) -> Result<i64, ParseError<'_>> {
    let (sign, mut rest) = match text {
        [b'-', rest @ ..] => (-1, rest),
        [b'+', rest @ ..] | rest => (1, rest),
    };
    if rest == b"0" {
        return Ok(0);
    }
    let mut total: u64 = 0;
    loop {
        let whole = take(&mut rest, u8::is_ascii_digit);
        rest = rest.strip_prefix(b".").unwrap_or(rest);
        let fraction = take(&mut rest, u8::is_ascii_digit);
        if whole.is_empty() && fraction.is_empty() {
            return Err(ParseError::Syntax);
        }
        // Go reports a number that is too long before it looks at the unit.
        scaled(whole, b"", 1).ok_or(ParseError::Overflow)?;
        let unit = take(&mut rest, |byte| *byte != b'.' && !byte.is_ascii_digit());
        let scale = match str::from_utf8(unit) {
            Ok("") => return Err(ParseError::MissingUnit),
            Ok("ns") => 1,
            Ok("us" | "µs" | "μs") => MICROSECOND,
            Ok("ms") => MILLISECOND,
            Ok("s") => SECOND,
            Ok("m") => MINUTE,
            Ok("h") => HOUR,
            _ => return Err(ParseError::UnknownUnit(unit)),
        };
        total = scaled(whole, fraction, scale)
            .and_then(|part| total.checked_add(part))
            .filter(|sum| *sum <= LIMIT)
            .ok_or(ParseError::Overflow)?;
        if rest.is_empty() {
            return i64::try_from(sign * i128::from(total)).map_err(|_| ParseError::Overflow);
        }
    }
}

fn take<'a>(text: &mut &'a [u8], accept: fn(&u8) -> bool) -> &'a [u8] {
    let (taken, rest) = text.split_at(text.iter().take_while(|byte| accept(byte)).count());
    *text = rest;
    taken
}

/// `whole.fraction` units of `scale` nanoseconds; `None` when that exceeds 63 bits. Digits of the fraction that
/// do not fit are dropped and the product is taken in floating point, both as in Go, so that the last nanosecond
/// agrees.
fn scaled(whole: &[u8], fraction: &[u8], scale: u64) -> Option<u64> {
    let mut value: u64 = 0;
    for digit in whole {
        value = value
            .checked_mul(10)?
            .checked_add(u64::from(digit - b'0'))
            .filter(|v| *v <= LIMIT)?;
    }
    let mut value = value.checked_mul(scale).filter(|v| *v <= LIMIT)?;
    let mut digits: u64 = 0;
    let mut divisor: f64 = 1.0;
    for digit in fraction {
        let Some(next) = digits
            .checked_mul(10)
            .and_then(|d| d.checked_add(u64::from(digit - b'0')))
            .filter(|d| i64::try_from(*d).is_ok())
        else {
            break;
        };
        digits = next;
        divisor *= 10.0;
    }
    if digits > 0 {
        #[expect(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "Go computes the fraction in float64 and truncates; the result is positive and below the unit"
        )]
        let extra = (digits as f64 * (scale as f64 / divisor)) as u64;
        value = value.checked_add(extra).filter(|v| *v <= LIMIT)?;
    }
    Some(value)
}

/// Writes a duration: `1h30m0s`, `1.5s`, `100ms`, `0s`.
pub fn format(nanos: i64) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    let nanos = nanos.unsigned_abs();
    let decimal = |unit: u64| {
        let width = unit.ilog10() as usize;
        let text = format!("{}.{:0width$}", nanos % MINUTE / unit, nanos % unit);
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    };
    let (hours, minutes) = (nanos / HOUR, nanos % HOUR / MINUTE);
    match nanos {
        1..MICROSECOND => format!("{sign}{nanos}ns"),
        MICROSECOND..MILLISECOND => format!("{sign}{}µs", decimal(MICROSECOND)),
        MILLISECOND..SECOND => format!("{sign}{}ms", decimal(MILLISECOND)),
        0 | SECOND..MINUTE => format!("{sign}{}s", decimal(SECOND)),
        MINUTE..HOUR => format!("{sign}{minutes}m{}s", decimal(SECOND)),
        HOUR.. => format!("{sign}{hours}h{minutes}m{}s", decimal(SECOND)),
    }
}
