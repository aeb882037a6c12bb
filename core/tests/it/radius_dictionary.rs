//! Compares reply attributes with the RFCs and the FreeRADIUS dictionaries.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use data_encoding::HEXLOWER;
use tessera_core::algo::radius::reply_attribute::ReplyAttribute;

const RESERVED_ATTRIBUTES: [u8; 12] = [2, 3, 24, 26, 33, 60, 69, 70, 79, 80, 84, 101];

#[track_caller]
fn encode(name: &str, text: &str) -> (u8, String) {
    let (number, value) = ReplyAttribute::find(name).expect(name).encode(text).expect(name);
    (number, HEXLOWER.encode(&value))
}

/// Returns a value of a data type, and its encoding according to RFC 8044.
fn example(data_type: &str) -> (&'static str, &'static str) {
    match data_type.split('[').next().unwrap() {
        "string" | "octets" | "tlv" => ("ab", "6162"),
        "integer" | "date" => ("258", "00000102"),
        "short" => ("258", "0102"),
        "integer64" => ("258", "0000000000000102"),
        "ipaddr" => ("192.0.2.1", "c0000201"),
        "ipv4prefix" => ("192.0.2.0/24", "0018c0000200"),
        "ipv6addr" => ("2001:db8::1", "20010db8000000000000000000000001"),
        "ipv6prefix" => ("2001:db8::/32", "002020010db8000000000000000000000000"),
        "ifid" => ("1:2:3:4", "0001000200030004"),
        other => panic!("{other}"),
    }
}

/// Returns the words of each line in the dictionaries whose file name matches.
fn dictionary_lines(is_selected: fn(&str) -> bool) -> Vec<Vec<String>> {
    let files = fs::read_dir("/usr/share/freeradius").unwrap().map(Result::unwrap);
    let selected = files.filter(|file| is_selected(file.file_name().to_str().unwrap()));
    let texts: Vec<String> = selected.filter_map(|file| fs::read_to_string(file.path()).ok()).collect();
    texts.join("\n").lines().map(|line| line.split_whitespace().map(str::to_owned).collect()).collect()
}

#[test]
#[ignore = "servers: needs the FreeRADIUS dictionaries"]
fn standard_attributes_and_values_match_freeradius() {
    let (mut attributes, mut values) = (0, 0);
    // Skip RFC 4679, because it defines vendor-specific attributes.
    for line in dictionary_lines(|file| file.contains(".rfc") && !file.ends_with("4679")) {
        match line.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["ATTRIBUTE", name, digits, data_type, ref flags @ ..] => {
                let Ok(number @ ..=240) = digits.parse::<u8>() else { continue };
                if RESERVED_ATTRIBUTES.contains(&number) {
                    assert_eq!(ReplyAttribute::find(name), None);
                    continue;
                }
                let (text, hex) = example(data_type);
                assert_eq!(encode(name, text), (number, hex.to_owned()), "{name}");
                assert_eq!(ReplyAttribute::find(digits), ReplyAttribute::find(name));
                assert_eq!(
                    ReplyAttribute::find(&format!("{name}:1")).is_some(),
                    flags.contains(&"has_tag"),
                    "{name}"
                );
                attributes += 1;
            }
            ["VALUE", attribute, name, number, ..] if ReplyAttribute::find(attribute).is_some() => {
                assert_eq!(encode(attribute, name), encode(attribute, number), "{name}");
                values += 1;
            }
            _ => {}
        }
    }
    assert!(attributes > 150 && values > 150, "{attributes} attributes, {values} values");
}

#[test]
#[ignore = "servers: needs the FreeRADIUS dictionaries"]
fn vendor_attributes_match_freeradius() {
    let mut unchecked: BTreeSet<&str> = ReplyAttribute::vendor_names().collect();
    let (mut vendor_ids, mut vendor) = (BTreeMap::new(), String::new());
    for line in dictionary_lines(|_| true) {
        match line.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["VENDOR", name, id, ..] => drop(vendor_ids.insert(name.to_owned(), id.to_owned())),
            ["BEGIN-VENDOR", name, ..] => name.clone_into(&mut vendor),
            ["ATTRIBUTE", name, number, data_type, ..] if unchecked.remove(name) => {
                let (numeric, text) =
                    (format!("26.{}.{number}:{data_type}", vendor_ids[&vendor]), example(data_type).0);
                assert_eq!(encode(name, text), encode(&numeric, text), "{name}");
            }
            _ => {}
        }
    }
    assert_eq!(unchecked, BTreeSet::new());
}

#[test]
fn names_numbers_tags_and_types_are_encoded() {
    for (name, text, number, hex) in [
        ("service-type", "administrative", 6, "00000006"),
        ("6", "NAS Prompt", 6, "00000007"),
        ("Tunnel-Type:2", "VLAN", 64, "0200000d"),
        ("Tunnel-Type", "16777229", 64, "0100000d"),
        ("Tunnel-Medium-Type:0", "802", 65, "00000006"),
        ("Tunnel-Private-Group-ID", "10", 81, "3130"),
        ("81:31", "10", 81, "1f3130"),
        ("Egress-VLANID", "0x31000012", 56, "31000012"),
        ("Class", "0x41", 25, "30783431"),
        ("Class:octets", "0x00fF", 25, "00ff"),
        ("Framed-Interface-Id", "::1:2", 96, "0000000000010002"),
        ("200:integer", "1", 200, "00000001"),
        ("241.8", "a", 241, "0861"),
        ("26.9.2:short", "1", 26, "0000000902040001"),
    ] {
        assert_eq!(encode(name, text), (number, hex.to_owned()), "{name}");
    }
}

#[test]
fn protocol_attributes_are_rejected_in_every_spelling() {
    let numeric = RESERVED_ATTRIBUTES
        .into_iter()
        .flat_map(|n| [format!("{n}"), format!("+0{n}:octets"), format!("{n}.1"), format!("26.0.{n}")]);
    let others =
        ["message-authenticator", "State:string", "0", "336", "241", "241.1", "245.1", "Class:1", ""];
    for name in numeric.chain(others.map(str::to_owned)) {
        assert_eq!(ReplyAttribute::find(&name), None, "{name}");
    }
}
