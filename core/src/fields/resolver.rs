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
        ResolverKind::Scim => SCIM,
        ResolverKind::Entra => ENTRA,
    }
}

const CA_CERTIFICATE: Field = Field::new("CACERTIFICATE", Multiline, "CA certificate")
    .role(Role::CaCertificate)
    .help("PEM format. If empty, each node uses its system trust store.");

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
    CA_CERTIFICATE,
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

pub const CHECK_PASSWORDS: Field =
    Field::new("CHECK_PASSWORDS", Switch, "Check users’ passwords").with_default("False").help(
        "The server must support this. Without it, users enroll through links and log in with a token PIN.",
    );
const GROUP_NAMES: Field = Field::new("GROUP_NAMES", Mapping, "Group names")
    .advanced()
    .help("Maps names for policies to group IDs: vpn = ID. Display names are then ignored.");
const ATTRIBUTES: Field = Field::new("ATTRIBUTES", Mapping, "Attribute mapping")
    .advanced()
    .help("Adds or replaces user fields, such as description = displayName");
const PROXY_URL: Field =
    Field::new("PROXY_URL", Text, "Proxy").advanced().help("For example http://proxy.example.com:3128");

const SCIM: &[Field] = &[
    Field::new("URL", Text, "Base URL")
        .required()
        .role(Role::Server)
        .help("For example https://id.example.com/scim/v2"),
    Field::new("USERNAME", Text, "Username")
        .role(Role::Account)
        .help("For HTTP Basic authentication. Leave empty for a bearer token."),
    Field::new("SECRET", Secret, "Bearer token or password").may_be_empty().role(Role::Password),
    CHECK_PASSWORDS,
    Field::new("GROUP_LOOKUP", Choice(&["nested", "direct", "attribute"]), "Group lookup")
        .with_default("nested")
        .advanced(),
    GROUP_NAMES,
    ATTRIBUTES,
    CA_CERTIFICATE,
    PROXY_URL,
];

/// The endpoints of Microsoft's global cloud, which the admin UI and the CLI fill in. The API has no defaults for them,
/// so that an omitted parameter cannot send a secret to the wrong cloud.
pub const ENTRA_GLOBAL_CLOUD: [(&str, &str); 2] =
    [("GRAPH_URL", "https://graph.microsoft.com"), ("LOGIN_URL", "https://login.microsoftonline.com")];

const ENTRA: &[Field] = &[
    Field::new("TENANT", Text, "Directory (tenant) ID")
        .required()
        .help("Shown on the overview page of the app registration."),
    Field::new("DOMAIN", Text, "Default domain").help("Optional. Lets anna@example.com log in as anna."),
    Field::new("CLIENT_ID", Text, "Application (client) ID")
        .required()
        .role(Role::Account)
        .help("Needs the application permissions User.Read.All and GroupMember.Read.All."),
    Field::new("CLIENT_SECRET", Secret, "Client secret").required().role(Role::Password),
    CHECK_PASSWORDS,
    GROUP_NAMES.help("Maps names for policies to group IDs: vpn = ID. Display names are never used."),
    ATTRIBUTES,
    Field::new("GRAPH_URL", Text, "Microsoft Graph URL").required().advanced(),
    Field::new("LOGIN_URL", Text, "Sign-in URL").required().advanced(),
    CA_CERTIFICATE,
    PROXY_URL,
];
