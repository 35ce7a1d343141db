//! Merges text by line, as Git does.

/// The time of a comparison grows with the square of the number of lines.
const MAX_LINES: usize = 20_000;
const BOM: &str = "\u{feff}";

/// The text with both sides' edits, unless they touch the same or adjacent lines, or it is binary or too long.
pub(super) fn merge(texts: [Option<&str>; 3]) -> Option<String> {
    let texts = [texts[0]?, texts[1]?, texts[2]?];
    if texts
        .iter()
        .any(|text| text.contains('\0') || text.lines().count() > MAX_LINES)
    {
        return None;
    }
    let [base, upstream, local] = texts;
    diffy::merge(base, local, upstream).ok().or_else(|| {
        // An editor may have changed every line ending. The local ones stay.
        let [base, upstream, own] =
            texts.map(|text| text.trim_start_matches(BOM).replace("\r\n", "\n"));
        let merged = diffy::merge(&base, &own, &upstream).ok()?;
        let start = if local.starts_with(BOM) { BOM } else { "" };
        let newline = if local.contains("\r\n") { "\r\n" } else { "\n" };
        Some([start, &merged.replace('\n', newline)].concat())
    })
}
