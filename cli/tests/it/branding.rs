//! `tessera config logo` and `tessera config mail`.

use crate::dev_cluster::DevCluster;

#[test]
fn logos_and_templates_are_read_from_files() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "cluster", 1);
    let (logo, body) = (cluster.path("logo.svg"), cluster.path("body.txt"));
    std::fs::write(&logo, "<svg/>").unwrap();
    std::fs::write(&body, "\u{feff}Grüezi ${givenname}\r\n${link}\r\n").unwrap();
    cluster.run_ok(&["config", "logo", &logo]);
    assert_eq!(
        cluster.run_ok(&["config", "get", "branding.logo"]).trim(),
        "data:image/svg+xml;base64,PHN2Zy8+"
    );
    assert!(cluster.run_expecting_failure(&["config", "logo", &body]).contains("not a PNG"));

    let reminder = |options: &[&str]| cluster.run_ok(&[&["config", "mail", "reminder"], options].concat());
    let default = reminder(&[]);
    let custom = reminder(&["--body-file", &body, "--dry-run"]);
    assert!(custom.contains("\n\nGrüezi Alice\nhttps://"), "{custom}");
    assert_eq!(reminder(&[]), default);
    reminder(&["--body-file", &body]);
    assert_eq!(reminder(&[]), custom);
    reminder(&["--reset"]);
    assert_eq!(reminder(&[]), default);
}
