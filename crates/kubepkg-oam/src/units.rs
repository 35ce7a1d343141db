//! Kubernetes quantities and Go durations: exact values and canonical spellings.

use std::fmt;

use serde_json::Value;

use crate::json::plain;

/// One whole unit, or one second, in billionths.
pub(crate) const ONE: i128 = 1_000_000_000;
const DECIMAL: [&str; 10] = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];
const BINARY: [&str; 7] = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];

/// A resource amount.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Quantity {
    pub(crate) nanos: i128,
    binary: bool,
}

impl Quantity {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let sign = if text.starts_with('-') { -1 } else { 1 };
        let (number, suffix) = split_number(text.strip_prefix(['-', '+']).unwrap_or(text));
        let power =
            |suffixes: &[&str]| u32::try_from(suffixes.iter().position(|s| *s == suffix)?).ok();
        let unit = match (power(&DECIMAL), power(&BINARY)) {
            (Some(power), _) => 1000_i128.pow(power),
            (_, Some(power)) => 1024_i128.pow(power) * ONE,
            _ => 10_i128.checked_pow(
                9_u32.checked_add_signed(suffix.strip_prefix(['e', 'E'])?.parse().ok()?)?,
            )?,
        };
        Some(Self {
            nanos: sign * scale(number, unit)?,
            binary: suffix.ends_with('i'),
        })
    }

    /// The amount of a string or number, in billionths.
    pub(crate) fn amount(value: &Value) -> Option<i128> {
        Self::parse(&plain(value)).map(|quantity| quantity.nanos)
    }
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut amount, base, suffixes) = match self.nanos {
            0 => return f.write_str("0"),
            nanos if self.binary && nanos % ONE == 0 => (nanos / ONE, 1024, &BINARY[..]),
            nanos => (nanos, 1000, &DECIMAL[..]),
        };
        let mut power = 0;
        while amount % base == 0 && power + 1 < suffixes.len() {
            amount /= base;
            power += 1;
        }
        write!(f, "{amount}{}", suffixes[power])
    }
}

fn is_numeric(c: char) -> bool {
    c.is_ascii_digit() || c == '.'
}

fn split_number(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c| !is_numeric(c)).unwrap_or(text.len()))
}

/// A decimal number times `unit`, rounded up.
fn scale(number: &str, unit: i128) -> Option<i128> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: i128 = [whole, fraction].concat().parse().ok()?;
    let divisor = 10_i128.checked_pow(fraction.len().try_into().ok()?)?;
    Some(digits.checked_mul(unit)?.checked_add(divisor - 1)? / divisor)
}

/// The nanoseconds of an unsigned duration in the units `ms`, `s`, `m` and `h`. Unlike Go it rounds up, and the digests
/// of compiled applications depend on the result.
pub(crate) fn parse_duration(mut text: &str) -> Option<i128> {
    let mut total = 0_i64;
    loop {
        let (number, rest) = split_number(text);
        let (unit, rest) = rest.split_at(rest.find(is_numeric).unwrap_or(rest.len()));
        let unit = match unit {
            "ms" => ONE / 1000,
            "s" => ONE,
            "m" => 60 * ONE,
            "h" => 3600 * ONE,
            "" if text == "0" => 0,
            _ => return None,
        };
        total = total.checked_add(scale(number, unit)?.try_into().ok()?)?;
        if rest.is_empty() {
            return Some(total.into());
        }
        text = rest;
    }
}

/// A duration as controllers write it back, such as `1h0m0s`, or `60m0s` without `hours`.
pub(crate) fn format_duration(nanos: i128, hours: bool) -> String {
    let decimal = |nanos: i128| {
        let text = format!("{}.{:09}", nanos / ONE, nanos % ONE);
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    };
    let seconds = decimal(nanos % (60 * ONE));
    match nanos / (60 * ONE) {
        0 if (1..ONE).contains(&nanos) => format!("{}ms", decimal(nanos * 1000)),
        0 => format!("{seconds}s"),
        minutes @ 60.. if hours => format!("{}h{}m{seconds}s", minutes / 60, minutes % 60),
        minutes => format!("{minutes}m{seconds}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_use_the_largest_exact_suffix() {
        for (text, canonical) in [
            ("1.5", "1500m"),
            ("1.5Gi", "1536Mi"),
            ("1024Mi", "1Gi"),
            ("1000m", "1"),
            ("0Gi", "0"),
        ] {
            assert_eq!(Quantity::parse(text).unwrap().to_string(), canonical);
        }
        for text in ["", "Gi", "1GB", "1.2.3", "1e999", "1 Gi"] {
            assert!(Quantity::parse(text).is_none(), "{text}");
        }
    }

    #[test]
    fn durations_are_spelled_as_go_spells_them() {
        for (text, canonical) in [
            ("60m", "1h0m0s"),
            ("1.5m", "1m30s"),
            ("0.5s", "500ms"),
            ("0", "0s"),
        ] {
            assert_eq!(
                format_duration(parse_duration(text).unwrap(), true),
                canonical
            );
        }
        for text in ["", "5", "1d", "-1s", "9999999999h"] {
            assert!(parse_duration(text).is_none(), "{text}");
        }
    }
}
