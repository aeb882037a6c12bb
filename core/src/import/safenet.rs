//! Parser for `SafeNet` and Aladdin XML token files.

use super::device::intern;
use super::xml_reader::Document;
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, normalize};

/// Parses a file. Unless `hashlib` is `auto`, it overrides the hash algorithm of every token.
pub fn parse(text: &str, hashlib: &str) -> Result<ParsedTokens, ImportError> {
    let mut document = Document::open(text)?;
    if document.root != "Tokens" {
        return Err(document.error("No toplevel element Tokens"));
    }
    let chosen_hash = match hashlib {
        "" | "auto" => None,
        name => Some(normalize::hash(name).ok_or_else(|| ImportError::new(1, ImportProblem::UnknownHash))?),
    };
    let mut parsed = ParsedTokens::default();
    while let Some(element) = document.next_child()? {
        if !element.has_name("Token") {
            parsed.notes.ignore(&element.name);
            continue;
        }
        element.record_unknown(&["Applications", "Application", "Seed", "MovingFactor"], &mut parsed.notes);
        let line_number = element.line;
        let serial = element.attribute("serial").map(str::trim).filter(|serial| !serial.is_empty());
        let application = element.find("Applications/Application");
        // Files made for the old command-line client put `Seed` directly inside the token element.
        let seed = application.unwrap_or(&element).text_at("Seed").filter(|seed| !seed.is_empty());
        let (Some(serial), Some(seed)) = (serial, seed) else {
            parsed.skip(line_number, ImportProblem::NoSerialOrSeed);
            continue;
        };
        let mut row = Device::new("hmac", serial, seed);
        row.seed = match normalize::normalize_seed(seed, false) {
            Ok(seed) => seed,
            Err(problem) => {
                parsed.record_error(ImportError::new(line_number, problem));
                continue;
            }
        };
        let inferred_hash = if row.seed.expose().len() == 64 { "sha256" } else { "sha1" };
        row.hashlib = Some(intern(chosen_hash.unwrap_or(inferred_hash)));
        let counter =
            application.and_then(|found| found.text_at("MovingFactor")).filter(|text| !text.is_empty());
        let counter = counter.map(str::parse).transpose();
        let counter = counter.map_err(|_| ImportError::new(line_number, "the MovingFactor is not a number"));
        parsed.add_result(counter.map(|counter| Row { line_number, token: row, counter, identity: None }))?;
    }
    Ok(parsed)
}

#[cfg(test)]
mod tests {
    use super::super::summarize;
    use super::*;

    fn file() -> String {
        let long = "ab".repeat(32);
        format!(
            "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<Tokens xmlns=\"urn:x\">\n\
             <Token serial=\"00040008CFA5\">\n<CaseModel>5</CaseModel><ProductName>eTPASS 6.10</ProductName>\n\
             <Applications><Application ConnectorID=\"{{ab1397d2}}\">\n<Seed>123412354</Seed>\
             <MovingFactor>1</MovingFactor></Application></Applications></Token>\n\
             <Token serial=\"00040008CFA52\"><Applications><Application><Seed>{long}</Seed></Application>\
             </Applications></Token>\n<Token serial=\"F8\"><Seed>31</Seed></Token><Token><Applications/></Token>\n<Token serial=\"x\"/>\n</Tokens>"
        )
    }

    #[test]
    fn tokens_have_serial_seed_and_counter() {
        let long = "ab".repeat(32);
        let parsed = parse(&file(), "auto").unwrap();
        assert_eq!(
            summarize(&parsed),
            [
                "3 hmac 00040008CFA5 123412354 hash=sha1 count=1 desc=imported".to_owned(),
                format!("7 hmac 00040008CFA52 {long} hash=sha256 desc=imported"),
                "8 hmac F8 31 hash=sha1 desc=imported".to_owned(),
            ]
        );
        assert_eq!(parsed.skipped.len(), 2);
        assert!(summarize(&parse(&file(), "sha512").unwrap()).iter().all(|row| row.contains("hash=sha512")));
    }

    #[test]
    fn rejects_other_formats() {
        assert_eq!(parse("<Other/>", "").unwrap_err().problem.to_string(), "No toplevel element Tokens");
        let broken = file().replace("<MovingFactor>1<", "<MovingFactor>one<");
        let parsed = parse(&broken, "").unwrap();
        assert_eq!(parsed.failures.first().unwrap().to_string(), "line 3: the MovingFactor is not a number");
        assert_eq!(parsed.rows.len(), 2, "the other tokens are not affected");
    }
}
