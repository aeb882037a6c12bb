//! The parameters of each kind of resolver, in the order in which they are validated.
//!
//! `content` and `CACERTIFICATE` are Tessera extensions. They hold file contents, so that all nodes see the same data.

use super::FieldType::{Choice, Mapping, Multiline, Number, Secret, Switch, Text};
use super::{Field, Role};
use crate::record::ResolverKind;

#[must_use]
pub const fn fields(kind: ResolverKind) -> &'static [Field] {
    match kind {
        ResolverKind::Passwd => PASSWD,
        ResolverKind::Ldap => LDAP,
        ResolverKind::Sql => SQL,
    }
}

const PASSWD: &[Field] = &[
    Field::new("fileName", Text, "File")
        .required()
        .help("A passwd-format file. Must exist on every node unless its contents are stored."),
    Field::new("content", Secret, "File contents")
        .advanced()
        .help("Stored in the cluster and used instead of the file."),
];

const LDAP: &[Field] = &[
    Field::new("LDAPURI", Text, "Servers")
        .required()
        .role(Role::Server)
        .help("Comma-separated URIs, such as ldaps://dc1.example.com"),
    Field::new("LDAPBASE", Text, "Base DN").required().help("For example dc=example,dc=com"),
    Field::new("BINDDN", Text, "Bind DN")
        .may_be_empty()
        .role(Role::Account)
        .help("The service account. Leave empty for an anonymous bind."),
    Field::new("BINDPW", Secret, "Bind password").may_be_empty().role(Role::Password),
    Field::new("LOGINNAMEATTRIBUTE", Text, "Username attribute")
        .required()
        .advanced()
        .help("For example uid or sAMAccountName"),
    Field::new("LDAPFILTER", Text, "User filter")
        .required()
        .advanced()
        .help("Finds one user; %s is replaced with the username."),
    Field::new("LDAPSEARCHFILTER", Text, "Search filter").required().advanced().help("Must match all users."),
    Field::new("USERINFO", Mapping, "Attribute mapping")
        .required()
        .advanced()
        .help("Maps user fields to LDAP attributes."),
    Field::new("UIDTYPE", Text, "Unique ID attribute")
        .with_default("DN")
        .advanced()
        .help("An attribute that never changes, such as entryUUID or objectGUID."),
    Field::new("EnforceTLS", Switch, "Use STARTTLS").with_default("True").role(Role::StartTls),
    Field::new("only_trusted_certs", Switch, "Verify the server certificate").with_default("True"),
    Field::new("CACERTIFICATE", Multiline, "CA certificate")
        .role(Role::CaCertificate)
        .help("PEM format. If empty, each node uses its system trust store."),
    Field::new("NOREFERRALS", Switch, "Do not follow referrals").with_default("False").advanced(),
    Field::new("PROXY", Switch, "The server is an Active Directory proxy").with_default("False").advanced(),
    Field::new("TIMEOUT", Text, "Timeout").with_default("-1").advanced().help("In seconds."),
    Field::new("SIZELIMIT", Number, "Size limit")
        .with_default("500")
        .advanced()
        .help("Maximum number of entries to fetch in a test; 0 for no limit."),
];

// The connector checks `Driver` (unless `Connect` is set), `Table` and `Map` when it loads the resolver.
const SQL: &[Field] = &[
    Field::new("Driver", Choice(&["postgresql", "mysql", "sqlite"]), "Database type"),
    Field::new("Server", Text, "Server")
        .role(Role::Server)
        .help("For example db.example.com or db.example.com:5433"),
    Field::new("Port", Text, "Port").advanced(),
    Field::new("Database", Text, "Database").help("The name of the database, or the file for SQLite."),
    Field::new("User", Text, "User").role(Role::Account),
    Field::new("Password", Secret, "Password").may_be_empty().role(Role::Password),
    Field::new("conParams", Text, "Connection parameters").advanced().help("For example sslmode=verify-full"),
    Field::new("Connect", Text, "Connection URL")
        .advanced()
        .help("An alternative to the separate fields. Must not contain the password."),
    Field::new("Table", Text, "Table"),
    Field::new("Map", Mapping, "Column mapping")
        .help("Maps user fields to columns; userid and username are required."),
    Field::new("Where", Text, "Filter").advanced().help("An SQL condition that users must meet."),
    Field::new("Limit", Number, "Row limit")
        .with_default("1000")
        .advanced()
        .help("Maximum number of users to list; 0 for no limit."),
    Field::new("Encoding", Text, "Encoding").with_default("utf-8").advanced(),
    Field::new("CACERTIFICATE", Multiline, "CA certificate")
        .advanced()
        .role(Role::CaCertificate)
        .help("PEM."),
];
