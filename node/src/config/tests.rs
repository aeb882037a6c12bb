use super::*;

const EXAMPLE: &str = include_str!("../../../deploy/node.example.toml");

const MINIMAL_CONFIG: &str = r#"
[node]
id = 1
data_dir = "data"

[cluster]
id = "0f8b6d5e-3c1a-4b7e-9a51-7d6d2f2c1b10"
advertise = "otp1.example.com:7580"
key_file = "cluster.key"
ca_file = "ca.pem"
certificate_file = "node.pem"
private_key_file = "node-key.pem"

[http]
plain = true
"#;

#[track_caller]
fn parse(text: &str, environment: &[(&str, &str)]) -> Result<NodeConfig, Vec<String>> {
    let environment = environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    NodeConfig::parse(text, Path::new("/etc/tessera"), environment)
        .map_err(|problems| problems.iter().map(ToString::to_string).collect())
}

/// Returns the example configuration with all keys uncommented.
fn full_example() -> String {
    let uncomment = |line: &str| {
        let visible = line
            .strip_prefix('#')
            .filter(|rest| rest.starts_with(|c: char| c.is_ascii_lowercase() || c == '['));
        format!("{}\n", visible.unwrap_or(line))
    };
    EXAMPLE.lines().map(uncomment).collect()
}

#[test]
fn minimal_config_uses_defaults() {
    let config = parse(MINIMAL_CONFIG, &[]).unwrap();
    assert_eq!(config.node.data_dir, Path::new("/etc/tessera/data"));
    assert_eq!(config.cluster.tls.ca, Path::new("/etc/tessera/ca.pem"));
    assert_eq!(config.cluster.commit_timeout, Duration::from_secs(5));
    assert_eq!(config.http.url, "http://otp1.example.com:7480");
    assert_eq!(
        config.session,
        SessionSection {
            lifetime_seconds: 1800,
            max_lifetime_seconds: 43_200,
            refresh_seconds: 300,
            cookie_secure: true
        }
    );
    assert!(!config.cluster.bootstrap && config.admin.first.is_none() && !config.node.name.is_empty());
    let single_node = MemberConfig {
        id: 1,
        cluster: "otp1.example.com:7580".to_owned(),
        http: "http://otp1.example.com:7480".to_owned(),
    };
    assert_eq!(config.members, [single_node]);
}

/// The default address is dual-stack if IPv6 is available. An explicitly configured address is used as is.
#[test]
fn listens_on_ipv4_and_ipv6_by_default() {
    let config = parse(MINIMAL_CONFIG, &[]).unwrap();
    let (cluster, http) = (config.cluster.listen, config.http.listen);
    assert_eq!((cluster.port(), http.port()), (7580, 7480));
    let both = Path::new("/proc/net/if_inet6").exists();
    for address in [cluster.ip(), http.ip()] {
        assert_eq!(address.to_string(), if both { "::" } else { "0.0.0.0" });
        // Bind the same way as the server.
        let listener = TcpListener::bind((address, 0)).unwrap();
        let port = listener.local_addr().unwrap().port();
        std::net::TcpStream::connect(("127.0.0.1", port)).unwrap();
    }
    let written = [("TESSERA_HTTP_LISTEN", "0.0.0.0:1"), ("TESSERA_CLUSTER_LISTEN", "0.0.0.0:2")];
    let config = parse(MINIMAL_CONFIG, &written).unwrap();
    assert_eq!(config.http.listen, "0.0.0.0:1".parse().unwrap());
    assert_eq!(config.cluster.listen, "0.0.0.0:2".parse().unwrap());
}

/// Simulates a machine that is not a node, where the referenced files are missing.
#[test]
fn join_addresses_are_read_from_incomplete_config() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("node.toml");
    assert!(NodeConfig::addresses(&file).unwrap().is_empty());
    assert!(NodeConfig::addresses(&dir.path().join("mistyped/node.toml")).is_err());
    std::fs::write(&file, "[node]\nid_file = \"gone\"\n[cluster]\njoin = [\"otp-0:7580\", \"otp-1:7580\"]\n")
        .unwrap();
    assert_eq!(NodeConfig::addresses(&file).unwrap(), ["otp-0:7580", "otp-1:7580"]);
    for broken in ["[cluster\n", "[cluster]\njoin = 5\n"] {
        std::fs::write(&file, broken).unwrap();
        assert!(NodeConfig::addresses(&file).is_err());
    }
}

#[test]
fn node_id_is_read_from_file() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("node-id");
    let text = MINIMAL_CONFIG.replace("id = 1\n", &format!("id_file = {:?}\n", file.to_str().unwrap()));
    let problems = parse(&text, &[]).unwrap_err();
    assert!(
        problems[0].starts_with("line 3: node.id_file: cannot read") && problems[0].contains("provision")
    );
    std::fs::write(&file, "7\n").unwrap();
    assert_eq!(parse(&text, &[]).unwrap().node.id, 7);
    assert_eq!(parse(&text, &[("TESSERA_NODE_ID", "8")]).unwrap().node.id, 8);
    std::fs::write(&file, "seven").unwrap();
    assert!(parse(&text, &[]).unwrap_err()[0].contains("does not contain a node id"));
}

#[test]
fn all_problems_are_reported_at_once_with_their_lines() {
    let text = "[node]\nid = 0\nname = \"\"\ndata-dir = \"x\"\n\n[http]\nlisten = \"7480\"\nplain = \"yes\"\n\
                lisen = \"0.0.0.0:1\"\ntrusted_proxies = [\"10.0.0.0/40\"]\n\n[sesion]\nlifetime_seconds = 5\n";
    let problems = parse(text, &[]).unwrap_err();
    for expected in [
        "line 2: node.id: must be at least 1",
        "line 3: node.name: expected a non-empty string",
        "line 4: node.data-dir: unknown key",
        "line 7: http.listen: expected an IP address and a port",
        "line 8: http.plain: expected true or false",
        "line 9: http.lisen: unknown key",
        "line 10: http.trusted_proxies: expected addresses and networks",
        "line 13: sesion.lifetime_seconds: unknown key",
        "node.data_dir: is missing",
        "cluster.id: is missing",
        "cluster.advertise: is missing",
        "cluster.key_file: is missing",
        "cluster.ca_file: is missing",
        "cluster.certificate_file: is missing",
        "cluster.private_key_file: is missing",
    ] {
        assert!(problems.iter().any(|problem| problem.starts_with(expected)), "{expected}\n{problems:#?}");
    }
}

#[test]
fn environment_overrides_file() {
    let environment = [
        ("TESSERA_NODE_ID", "7"),
        ("TESSERA_HTTP_LISTEN", "127.0.0.1:1234"),
        ("TESSERA_HTTP_PLAIN", "true"),
        ("TESSERA_HTTP_TRUSTED_PROXIES", "127.0.0.1, 10.0.0.0/8"),
        ("TESSERA_CLUSTER_BOOTSTRAP", "true"),
        ("TESSERA_CLUSTER_COMMIT_TIMEOUT_MS", "750"),
        ("TESSERA_ADMIN_USER", "root"),
        ("TESSERA_ADMIN_PASSWORD", "geheim"),
        ("TESSERA_MEMBERS", "[{id = 7, cluster = \"otp1.example.com:7580\", http = \"http://otp1:7480\"}]"),
        // Container platforms inject variables like this one.
        ("TESSERA_PORT_7480_TCP", "tcp://10.0.0.1:7480"),
        ("TESSERA_URL", "http://127.0.0.1"),
    ];
    let config = parse(MINIMAL_CONFIG, &environment).unwrap();
    assert_eq!(config.node.id, 7);
    assert_eq!(config.http.listen, "127.0.0.1:1234".parse().unwrap());
    assert_eq!(config.http.trusted_proxies, ["127.0.0.1", "10.0.0.0/8"]);
    assert!(config.cluster.bootstrap);
    assert_eq!(config.cluster.commit_timeout, Duration::from_millis(750));
    assert_eq!(config.admin.first, Some(("root".to_owned(), "geheim".into())));
    assert_eq!(config.members.len(), 1);
}

#[test]
fn problems_in_the_environment_name_the_variable() {
    let problems =
        parse(MINIMAL_CONFIG, &[("TESSERA_NODE_ID", "one"), ("TESSERA_MEMBERS", "[{id = 1}]")]).unwrap_err();
    for expected in [
        "environment variable TESSERA_NODE_ID: node.id: expected a non-negative number",
        "environment variable TESSERA_MEMBERS: members[0].cluster: is missing",
        "environment variable TESSERA_MEMBERS: members[0].http: is missing",
    ] {
        assert!(problems.iter().any(|problem| problem.starts_with(expected)), "{expected}\n{problems:#?}");
    }
}

#[test]
fn values_never_appear_in_errors_or_debug_output() {
    let secret = "Tr0mbone";
    let texts = [
        format!("{MINIMAL_CONFIG}\n[admin]\nuser = \"a\"\npassword = {secret}\n"),
        format!("{MINIMAL_CONFIG}\n[admin]\nuser = \"a\"\npassword = \"{secret}\n"),
        format!("{MINIMAL_CONFIG}\n[admin]\nuser = \"a\"\npassword = [\"{secret}\"]\n"),
        format!("{MINIMAL_CONFIG}\n[admin]\nuser = \"a\"\npasswort = \"{secret}\"\n"),
        format!("{MINIMAL_CONFIG}\n[admin]\npassword = \"{secret}\"\npassword = \"{secret}\"\n"),
        format!("{MINIMAL_CONFIG}\n[log]\nlevel = \"{secret}\"\nformat = \"{secret}\"\n"),
        format!("[cluster]\nid = \"{secret}\"\ntiming = \"{secret}\"\nadvertise = \"{secret}\"\n"),
    ];
    for text in texts {
        let problems = parse(&text, &[]).unwrap_err();
        assert!(!problems.is_empty());
        assert!(!format!("{problems:?}").contains(secret), "{problems:?}");
    }
    let config = parse(MINIMAL_CONFIG, &[("TESSERA_ADMIN_PASSWORD", secret)]).unwrap();
    assert_eq!(config.admin.first, Some(("admin".to_owned(), secret.into())));
    assert!(!format!("{config:?}").contains(secret));
}

#[test]
fn syntax_error_includes_the_line_number() {
    let problems = parse("[node]\nid = 1\nname = otp1\n", &[]).unwrap_err();
    assert_eq!(problems.first().map(String::as_str), Some("line 3: not valid TOML"), "{problems:?}");
}

#[test]
fn members_must_contain_the_node_and_be_distinct() {
    let member = |id: u64, host: &str| {
        format!("[[members]]\nid = {id}\ncluster = \"{host}:7580\"\nhttp = \"http://{host}:7480\"\n")
    };
    let three = [member(1, "otp1.example.com"), member(2, "otp2"), member(3, "otp3")].concat();
    assert_eq!(parse(&format!("{MINIMAL_CONFIG}{three}"), &[]).unwrap().members.len(), 3);
    let cases = [
        ([member(2, "otp2"), member(3, "otp3")].concat(), "must include this node"),
        ([member(1, "otp9"), member(2, "otp2")].concat(), "differs from cluster.advertise"),
        ([three.clone(), member(3, "otp4")].concat(), "duplicate id"),
        ([three.clone(), member(4, "otp2")].concat(), "duplicate id"),
        ([three, "[[members]]\nid = 4\nweight = 1\n".to_owned()].concat(), "members[3].weight: unknown key"),
    ];
    for (members, expected) in cases {
        let problems = parse(&format!("{MINIMAL_CONFIG}{members}"), &[]).unwrap_err();
        assert!(problems.iter().any(|problem| problem.contains(expected)), "{expected}\n{problems:#?}");
    }
}

#[test]
fn parses_join_addresses_and_token() {
    let join =
        [("TESSERA_CLUSTER_JOIN", "otp1:7580, [2001:db8::1]:7580"), ("TESSERA_CLUSTER_JOIN_TOKEN", "4-abc")];
    let config = parse(MINIMAL_CONFIG, &join).unwrap();
    assert_eq!(config.cluster.join, ["otp1:7580", "[2001:db8::1]:7580"]);
    assert_eq!(config.cluster.join_token, Some(JoinToken::Text("4-abc".into())));
    assert!(!format!("{config:?}").contains("4-abc"));
    let file = ("TESSERA_CLUSTER_JOIN_TOKEN_FILE", "gone");
    let config = parse(MINIMAL_CONFIG, &[file]).unwrap();
    assert_eq!(config.cluster.join_token, Some(JoinToken::File("/etc/tessera/gone".into())));
    let problems = parse(MINIMAL_CONFIG, &[join[1], file]).unwrap_err();
    assert!(
        problems.iter().any(|problem| problem.contains("conflicts with cluster.join_token")),
        "{problems:?}"
    );
    let problems = parse(MINIMAL_CONFIG, &[("TESSERA_CLUSTER_JOIN", "otp1")]).unwrap_err();
    assert!(problems.iter().any(|problem| problem.contains("cluster.join: expected a list of host names")));
}

#[test]
fn https_needs_both_files_and_plain_http_is_opt_in() {
    let base = MINIMAL_CONFIG.replace("plain = true", "");
    let cases = [
        (base.clone(), "http.certificate_file: is missing"),
        (format!("{base}certificate_file = \"a.pem\"\n"), "http.private_key_file is missing"),
        (format!("{base}private_key_file = \"a.pem\"\n"), "http.certificate_file is missing"),
    ];
    for (text, expected) in cases {
        let problems = parse(&text, &[]).unwrap_err();
        assert!(problems.iter().any(|problem| problem.contains(expected)), "{expected}\n{problems:#?}");
    }
    let both = format!("{base}certificate_file = \"a.pem\"\nprivate_key_file = \"b.pem\"\n");
    assert_eq!(parse(&both, &[]).unwrap().http.url, "https://otp1.example.com:7480");
}

#[test]
fn rejects_unroutable_advertise_address() {
    for advertise in
        ["0.0.0.0:7580", "[::]:7580", "otp1", "otp1:0", "otp1:70000", ":7580", "a b:1", "::1:7580"]
    {
        let problems = parse(&MINIMAL_CONFIG.replace("otp1.example.com:7580", advertise), &[]).unwrap_err();
        assert!(
            problems.iter().any(|problem| problem.contains("cluster.advertise")),
            "{advertise}: {problems:?}"
        );
    }
    for advertise in ["10.0.0.1:7580", "[2001:db8::1]:7580", "otp-1:7580"] {
        parse(&MINIMAL_CONFIG.replace("otp1.example.com:7580", advertise), &[]).unwrap();
    }
}

#[test]
fn example_config_documents_exactly_the_supported_keys() {
    let text = full_example();
    let mut reader = Reader::new(&text, Path::new("/etc/tessera"), &[]);
    assert_eq!(reader.problems, []);
    NodeConfig::read(&mut reader);
    for (key, origin) in &reader.origins {
        assert_ne!(*origin, Origin::Absent, "{key} is not in deploy/node.example.toml");
    }
    for problem in reader.finish() {
        assert_ne!(problem.problem, "unknown key", "{} in deploy/node.example.toml", problem.key);
    }
}

#[test]
fn example_config_is_valid() {
    let config = parse(EXAMPLE, &[]).unwrap();
    assert_eq!(config.members.len(), 3);
}

#[test]
fn a_command_in_the_environment_is_a_toml_array() {
    let command = |value| parse(MINIMAL_CONFIG, &[("TESSERA_KEY_WRAP_UNWRAP_COMMAND", value)]);
    let wrap = command("['/bin/x', 'a,b']").unwrap().key_wrap.unwrap();
    assert!(key_wrap_section(&wrap).contains(r#"unwrap_command = ["/bin/x", "a,b"]"#));
    assert!(command("/bin/x,a").unwrap_err()[0].ends_with("expected a list of strings"));
}

#[test]
fn deep_nesting_is_a_problem_and_no_crash() {
    let value = format!("{}1{}", format!("{{ {} = ", ["a"; 78].join(".")).repeat(78), " }".repeat(78));
    assert_eq!(
        parse(&format!("{MINIMAL_CONFIG}deep = {value}"), &[]).unwrap_err(),
        ["line 16: nested too deeply"]
    );
    assert!(parse(MINIMAL_CONFIG, &[("TESSERA_MEMBERS", &value)]).is_err());
    let deepest = format!("{}1{}", format!("{{ {} = ", ["a"; 78].join(".")).repeat(8), " }".repeat(8));
    assert_eq!(
        parse(&format!("{MINIMAL_CONFIG}deep = {deepest}"), &[]).unwrap_err(),
        ["line 16: http.deep: unknown key"]
    );
}
