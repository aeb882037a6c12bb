//! The parameters of each kind of resolver, in the order in which they are validated.
//!
//! `content` and `CACERTIFICATE` are Tessera extensions. They hold file contents, so that all nodes see the same data.

use tessera_texts::msg;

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

const CA_CERTIFICATE: Field = Field::new("CACERTIFICATE", Multiline, msg::common_ca_certificate)
    .role(Role::CaCertificate)
    .help(msg::field_pem_format_if_empty);

const PASSWD: &[Field] = &[
    Field::new("fileName", Text, msg::field_file)
        .word("file")
        .required()
        .help(msg::field_passwd_format_file_must)
        .details(
            "Changes to the file are detected automatically, and the metric `tessera_passwd_file_hash` \
             shows whether all nodes have the same copy. The comment field holds the full name, room, \
             mobile number, phone number and email address, in that order. A login that appears with two \
             different IDs is rejected, and so are logins that share an ID.",
        ),
    Field::new("content", Secret, msg::field_file_contents)
        .advanced()
        .help(msg::field_stored_in_cluster_and)
        .details(
            "The contents are encrypted and limited to about 700 KB. To update them, run `tessera \
             resolver add` with `--in-cluster` again.",
        ),
];

const LDAP: &[Field] = &[
    Field::new("LDAPURI", Text, msg::common_servers)
        .required()
        .role(Role::Server)
        .help(msg::field_comma_separated_uris_such)
        .details(
            "The first server that responds is used, and every address of a host name is tried. A search \
             that takes more than a second or two is repeated on a new connection, to another server if \
             possible. The slow server is then tried last until it responds again. \
             A user's password is not sent again to another server, because a typo would count twice towards \
             the directory's lockout. A login therefore fails if the connection breaks during the \
             password check.",
        ),
    Field::new("LDAPBASE", Text, msg::field_base_dn).word("base").required().help(msg::field_for_example_dc_example),
    Field::new("BINDDN", Text, msg::field_bind_dn)
        .may_be_empty()
        .role(Role::Account)
        .help(msg::field_service_account_leave_empty)
        .details(
            "The account only needs read access. In OpenLDAP, let it page through all users, or long \
             lists are truncated: `limits dn.exact=\"cn=otp,dc=example,dc=com\" size=500 \
             size.prtotal=unlimited`. Disabled and expired accounts are recognized only if it can read the \
             attributes that your directory uses: `userAccountControl`, `accountExpires`, \
             `msDS-UserAccountDisabled` (Active Directory, AD LDS); `nsAccountLock` (389 Directory Server, \
             FreeIPA); `pwdAccountLockedTime` with the value `000001010000Z`, `pwdStartTime`, `pwdEndTime` \
             (OpenLDAP); `shadowExpire`; `krbPrincipalExpiration`, `krb5ValidEnd` (Kerberos); \
             `sambaAcctFlags`, `sambaKickoffTime`; `loginDisabled`, `loginExpirationTime` (eDirectory); \
             `ds-pwp-account-disabled`, `ds-pwp-account-expiration-time`, `inetUserStatus` (OpenDJ); \
             `ibm-pwdAccountLocked`; `orclIsEnabled` (Oracle); `ak-active` (authentik). To ignore one, deny \
             access to it. A login with an expired or reset `ppolicy` password always fails; `tessera why` can say so if \
             the account reads `pwdChangedTime`, `pwdReset` and the policies, and either the entry names its policy or all \
             policies agree.",
        ),
    Field::new("BINDPW", Secret, msg::field_bind_password).may_be_empty().role(Role::Password).details(
        "Enter it again when you change `LDAPURI`, `LDAPBASE`, `BINDDN` or a TLS parameter. This \
         keeps an administrator who does not know the password from redirecting it. A rejected \
         password is retried after ten seconds.",
    ),
    Field::new("LOGINNAMEATTRIBUTE", Text, msg::field_username_attribute)
        .required()
        .advanced()
        .help(msg::field_for_example_uid_or)
        .details(
            "If it has several values, policies and the audit log use the one in the entry's DN, or else \
             the first in alphabetical order. The resolver checks for disabled and expired Active \
             Directory accounts if this parameter, `UIDTYPE` or a filter names `sAMAccountName`, \
             `userPrincipalName` or `objectGUID`.",
        ),
    Field::new("LDAPFILTER", Text, msg::field_user_filter)
        .required()
        .advanced()
        .help(msg::field_finds_one_user_s)
        .details("In filters, `%(now)s` is the current time in the directory's format. They can have 32 levels."),
    Field::new("LDAPSEARCHFILTER", Text, msg::field_search_filter)
        .required()
        .advanced()
        .help(msg::field_must_match_all_users)
        .details(
            "For example `(uid=*)(objectClass=inetOrgPerson)`. In Active Directory, user lists omit \
             computers, managed service accounts, trust accounts and built-in accounts, unless this \
             filter contains `(objectClass=computer)`. Such accounts can still be named and use tokens.",
        ),
    Field::new("USERINFO", Mapping, msg::field_attribute_mapping).word("map")
        .required()
        .advanced()
        .help(msg::field_maps_user_fields_ldap)
        .details(
            "The usual fields are `username`, `email`, `mobile`, `phone`, `givenname` and `surname`. Of \
             several values, the first that the server sends is used. Attributes that policies refer to \
             need no mapping, but the service account must be able to read them. Password attributes are \
             never read.",
        ),
    Field::new("UIDTYPE", Text, msg::field_unique_id_attribute)
        .with_default("entryUUID")
        .advanced()
        .help(msg::field_attribute_never_changes_such)
        .details(
            "A new resolver for Active Directory gets `objectGUID`, and an existing one keeps its value. Tokens belong to \
             this ID, so the attribute must have a single value. With several, the first one returned is \
             used, and a user's tokens are not found if the order changes. Users who share an ID cannot log \
             in. Unless the server assigns the ID, each login searches for it, so index the attribute. If \
             you change this parameter, tokens move to the new IDs of the same logins.",
        ),
    Field::new("EnforceTLS", Switch, msg::field_use_starttls).with_default("True").role(Role::StartTls).details(
        "Encrypts `ldap://` connections before anything is sent. Turn it off only for tests, because \
         users' passwords are then readable on the network.",
    ),
    Field::new("only_trusted_certs", Switch, msg::field_verify_server_certificate).with_default("True").details(
        "Turn it off only for tests. The certificate needs the server's name among its subject \
         alternative names. A self-signed certificate must not be marked as a CA: create it with \
         `-addext basicConstraints=CA:FALSE`.",
    ),
    CA_CERTIFICATE,
    Field::new("NOREFERRALS", Switch, msg::field_do_not_follow_referrals).with_default("False").advanced().details(
        "This has no effect. Referrals are never followed, because the service account's password \
         would be sent wherever they point.",
    ),
    Field::new("PROXY", Switch, msg::field_server_active_directory_proxy)
        .with_default("False")
        .advanced()
        .details("Turn it on for a proxy that does not support `<guid=…>` lookups."),
    Field::new("TIMEOUT", Text, msg::field_timeout_label).with_default("-1").advanced().help(msg::field_in_seconds).details(
        "Use `CONNECT;RESPONSE` for separate timeouts. A login never waits longer than four seconds.",
    ),
    Field::new("SIZELIMIT", Number, msg::field_size_limit)
        .with_default("500")
        .advanced()
        .help(msg::field_maximum_number_entries_fetch)
        .details("User lists are read in pages of a quarter of this size."),
];

// The connector checks `Driver` (unless `Connect` is set), `Table` and `Map` when it loads the resolver.
const SQL: &[Field] = &[
    Field::new("Driver", Choice(&["postgresql", "mysql", "sqlite"]), msg::field_database_type).word("driver")
        .details("Use `mysql` for MariaDB. A suffix such as `+mysqldb` is ignored."),
    Field::new("Server", Text, msg::field_server)
        .role(Role::Server)
        .help(msg::field_for_example_db_example)
        .details(
            "The default is `localhost`, and a path selects a Unix socket. PgBouncer works in any \
             `pool_mode` except `statement`. Connections are kept for a minute, and a slow lookup is \
             repeated on a new one.",
        ),
    Field::new("Port", Text, msg::field_port)
        .advanced()
        .details("The default is 5432 for PostgreSQL and 3306 for MySQL."),
    Field::new("Database", Text, msg::field_database).word("database")
        .help(msg::field_name_database_or_file)
        .details("A SQLite file must be the same on every node."),
    Field::new("User", Text, msg::field_user).role(Role::Account).details("It is percent-decoded."),
    Field::new("Password", Secret, msg::common_password).may_be_empty().role(Role::Password).details(
        "`tessera resolver add`, the admin UI and a file's `secret` take the password as it is. The parameter \
         `Password` is percent-decoded, so write `%` as `%25` there. Enter the password again when you change \
         the connection, `Table` or `Where`. A rejected password is retried after ten seconds. MariaDB \
         accounts that use `ed25519` or `parsec` cannot log in; use `mysql_native_password`.",
    ),
    Field::new("conParams", Text, msg::field_connection_parameters)
        .advanced()
        .help(msg::field_for_example_sslmode_disable)
        .details(
            "Join `sslmode`, `sslrootcert` and `unix_socket` with `&`; other parameters are ignored. By \
             default, a server on another machine needs TLS 1.2 or later and a trusted certificate for its name, as \
             with `verify-full` or `verify-ca`. The mode `require` encrypts without verifying, `prefer` does so only \
             if the server offers TLS, and `disable` turns TLS off. A mode stays until you name another, add a CA or \
             change the server. With SQLite, `collation=nocase` makes logins case-insensitive.",
        ),
    Field::new("Connect", Text, msg::field_connection_url)
        .advanced()
        .help(msg::field_alternative_separate_fields_must),
    Field::new("Table", Text, msg::field_table).word("table").details(
        "A table or view, optionally with its schema, such as `hr.people`. Its collation decides \
         whether logins are case-sensitive. Table and column names are quoted, and logins and search \
         patterns are sent as bound values. Index the login and the ID, because each login looks up both.",
    ),
    Field::new("Map", Mapping, msg::field_column_mapping).word("map")
        .help(msg::field_maps_user_fields_columns)
        .details(
            "Missing columns are skipped. The `password` column is only needed if policies check \
             passwords, and is never shown or searched. It may hold these hashes: sha512-crypt, \
             sha256-crypt, sha1-crypt, md5-crypt, bcrypt, `bcrypt-sha256`, phpass, WordPress's `$wp$2y$`, \
             Drupal's `$S$`, Argon2, passlib's PBKDF2, `{SSHA}`, `{SSHA256}`, `{SSHA512}`, `{SMD5}` and their \
             unsalted forms, `{CRYPT}`, `{PKCS5S2}`, hex SHA-256, MySQL's `PASSWORD()`, DES and BSDi crypt. \
             The version prefix of ownCloud and Nextcloud is ignored. A salt must be part of the hash. The \
             limits are about a million rounds, bcrypt cost 15, and 128 MiB for Argon2. Other hashes never \
             match, and the resolver test names them. To reject [disabled \
             accounts](users.md#disabled-and-expired-accounts), map `account_enabled` or `account_disabled`.",
        ),
    Field::new("Where", Text, msg::field_filter)
        .advanced()
        .help(msg::field_sql_condition_users_must)
        .details("For example `active = 1`."),
    Field::new("Limit", Number, msg::field_row_limit)
        .with_default("1000")
        .advanced()
        .help(msg::field_maximum_number_users_list)
        .details("`tessera resolver add` sets it to 0."),
    Field::new("Encoding", Text, msg::field_encoding)
        .with_default("utf-8")
        .advanced()
        .details("This is accepted for compatibility with LinOTP, and has no effect."),
    Field::new("CACERTIFICATE", Multiline, msg::common_ca_certificate)
        .advanced()
        .role(Role::CaCertificate)
        .help(msg::field_pem)
        .details(
            "A CA, here or in `sslrootcert`, means `verify-full`, and is an error with `disable` or `prefer`. \
             It is trusted in addition to the system trust store.",
        ),
];

/// Returns the parameter for a secret as a person enters it. LinOTP's API expects SQL passwords to be percent-encoded.
#[must_use]
pub fn encode_secret(key: &str, secret: &str) -> String {
    if key == "Password" { secret.replace('%', "%25") } else { secret.to_owned() }
}

pub const CHECK_PASSWORDS: Field = Field::new("CHECK_PASSWORDS", Switch, msg::field_check_users_passwords)
    .word("check_passwords")
    .with_default("False")
    .help(msg::field_server_must_support_without);
const GROUP_NAMES: Field = Field::new("GROUP_NAMES", Mapping, msg::field_group_names)
    .word("groups")
    .advanced()
    .help(msg::field_maps_names_for_policies)
    .details("You can name up to 200 groups.");
const ATTRIBUTES: Field = Field::new("ATTRIBUTES", Mapping, msg::field_attribute_mapping)
    .word("map")
    .advanced()
    .help(msg::field_adds_or_replaces_user);
const PROXY_URL: Field = Field::new("PROXY_URL", Text, msg::field_proxy)
    .advanced()
    .help(msg::field_for_example_http_proxy)
    .details("It is used for HTTPS. See [outbound HTTP](outbound.md).");
pub const PROXY_CREDENTIALS: Field = Field::new("PROXY_CREDENTIALS", Secret, msg::field_proxy_credentials)
    .word("proxy_credentials")
    .advanced()
    .help(msg::field_as_user_password_stored)
    .details("In the API, omit the parameter to keep them; an empty value removes them.");

const SCIM: &[Field] = &[
    Field::new("URL", Text, msg::field_base_url)
        .required()
        .role(Role::Server)
        .help(msg::field_for_example_https_id)
        .details(
            "Omit `/Users`. HTTPS is required, except on a loopback address. Tessera pages by `startIndex` \
             until a page is empty, or else by `cursor`. Without a cursor, it then repeats the last page \
             with one resource excluded by `id ne`; if a new one appears, the list fails. A server without \
             `id ne` must show that a single page is complete: by applying a `startIndex` within that page, \
             by the same `totalResults` with a \
             lower `count`, or by a longer page without the filter. Otherwise, a user's groups count as \
             unreadable (if the user is in every group, add an empty group), and a list of all users or \
             groups is used, with a warning, as if truncated. No client can detect resources that the \
             server omits from every reply and total, as when it caps both the matches of a search and \
             `totalResults`, and either pages by cursor or lacks `id ne`. With such a server, use groups \
             only to grant access. \
             Token lists search for 25 owners per request, and ask singly for those not found.",
        ),
    Field::new("USERNAME", Text, msg::common_username)
        .role(Role::Account)
        .help(msg::field_for_http_basic_authentication),
    Field::new("SECRET", Secret, msg::field_bearer_token_or_password)
        .may_be_empty()
        .role(Role::Password)
        .details("Enter it again when you change the URL, username, CA certificate or proxy."),
    CHECK_PASSWORDS.details(
        "Tessera sends the filter `userName eq \"…\" and password eq \"…\"` in the body of `POST \
         /Users/.search`. It then repeats the search with a wrong password, which must find nothing, \
         so a server that ignores the condition authenticates no one. Any change of \
         `meta.lastModified` counts as a password change and ends an administrator's sessions.",
    ),
    Field::new("GROUP_LOOKUP", Choice(&["nested", "direct", "attribute"]), msg::field_group_lookup)
        .with_default("nested")
        .advanced()
        .details(
            "Groups are read at each login that depends on them. Many servers leave \
             `User.groups` empty, so `direct` also searches `/Groups` for `members.value eq \"ID\"`, \
             which costs up to five requests if the groups fit on one page. `nested` adds one search per 25 \
             groups and level, and one that tests `or` in filters. If that test fails, it adds one per \
             group. A search costs one request if it finds nothing, and otherwise up to three more than its pages, \
             or up to seven more on a server that does not conform. \
             `attribute` reads only \
             `User.groups`. Use `direct` for AWS IAM Identity Center.",
        ),
    GROUP_NAMES,
    ATTRIBUTES.details(
        "Names, the email address and phone numbers are mapped by default. Map any other attribute \
         that a policy needs, with a path such as `name.formatted`, `emails[type eq \"home\"]` or \
         `SCHEMA_URN:department`.",
    ),
    CA_CERTIFICATE,
    PROXY_URL,
    PROXY_CREDENTIALS,
];

pub const INCLUDE_GUESTS: Field = Field::new("INCLUDE_GUESTS", Switch, msg::field_include_guests)
    .word("include_guests")
    .with_default("False")
    .help(msg::field_otherwise_guests_not_listed)
    .details(
        "A guest has the `userType` `Guest`, or none and `#EXT#` in the name. Their logins fail with \
         `guest_account`, even with `PassOnUserNotFound`. They keep their tokens. An update that omits \
         this parameter keeps its value, which is `True` for resolvers that are stored without it.",
    );

/// Returns the parameters whose default applies only to new resolvers, each with its value in a definition that was
/// stored before the parameter existed.
#[must_use]
pub const fn implied_values(kind: ResolverKind) -> &'static [(&'static str, &'static str)] {
    match kind {
        ResolverKind::Entra => &[(INCLUDE_GUESTS.key, "True")],
        ResolverKind::Ldap => &[("UIDTYPE", "DN")],
        ResolverKind::Passwd | ResolverKind::Sql | ResolverKind::Scim => &[],
    }
}

#[must_use]
pub fn implied_value(kind: ResolverKind, key: &str) -> Option<&'static str> {
    implied_values(kind).iter().find(|(known, _)| *known == key).map(|(_, value)| *value)
}

const ENTRA: &[Field] = &[
    Field::new("TENANT", Text, msg::field_directory_tenant_id)
        .word("tenant")
        .required()
        .help(msg::field_shown_on_overview_page),
    Field::new("DOMAIN", Text, msg::field_default_domain).help(msg::field_optional_lets_anna_example),
    Field::new("CLIENT_ID", Text, msg::field_application_client_id)
        .required()
        .role(Role::Account)
        .help(msg::field_needs_application_permissions_user)
        .details("Groups with hidden membership also need `Member.Read.Hidden`."),
    Field::new("CLIENT_SECRET", Secret, msg::field_client_secret).required().role(Role::Password).details(
        "Enter it again when you change the tenant, client ID, a URL or the CA certificate. \
         Certificate credentials are not supported.",
    ),
    CHECK_PASSWORDS.details(
        "The check uses the OAuth password grant (ROPC), and needs admin consent for the delegated \
         permission `User.Read`. If Entra ID issues no token, the node logs the AADSTS error code. \
         Wrong passwords count towards Entra ID's lockout, so Tessera takes the same \
         [precautions](passwords.md) as for LDAP.",
    ),
    INCLUDE_GUESTS,
    GROUP_NAMES.help(msg::field_maps_names_for_policies_group).details(
        "You can name up to 200 groups. In RADIUS replies, `{groups}` yields these names and the IDs \
             of other groups. The user list can only be filtered by named groups, and fails to load until \
             you remove a deleted group from this mapping.",
    ),
    ATTRIBUTES.details("Use Microsoft Graph's property names."),
    Field::new("GRAPH_URL", Text, msg::field_microsoft_graph_url).required().advanced().details(
        "The CLI and the admin UI fill in `https://graph.microsoft.com`. Change it for a national \
         cloud.",
    ),
    Field::new("LOGIN_URL", Text, msg::field_sign_in_url).required().advanced().details(
        "The CLI and the admin UI fill in `https://login.microsoftonline.com`. Change it for a \
         national cloud.",
    ),
    CA_CERTIFICATE,
    PROXY_URL,
    PROXY_CREDENTIALS,
];
