//! Every action that the audit log can hold. Stored rows outlive their routes, so never rename or remove an entry.

use super::{ActionClass, AuditAction, Label};
use crate::audit::event_type;

macro_rules! actions {
    ($($class:ident { $($name:literal, $event:ident, $english:literal, $german:literal $(, $failure:ident)?;)* })*) => {
        /// The first matching entry applies. Logins come first, because nearly all rows are logins.
        pub(super) static ACTIONS: &[AuditAction] = &[$($(AuditAction {
            name: $name,
            class: ActionClass::$class,
            event: &event_type::$event,
            label: [$english, $german],
            failure_label: actions!(@optional $($failure)?),
        },)*)*];
    };
    (@optional) => { None };
    (@optional $label:ident) => { Some($label) };
}

// Stored string, event type, English and German label, and the label of a failure.
actions! {
    Login {
        "validate/check", LOGIN_SUCCESS, "Login", "Anmeldung";
        "validate/radius", LOGIN_SUCCESS, "Login", "Anmeldung";
        "validate/check_s", LOGIN_SUCCESS, "Login", "Anmeldung";
        "validate/check_t", LOGIN_SUCCESS, "Login", "Anmeldung";
        "validate/check_yubikey", LOGIN_SUCCESS, "Login", "Anmeldung";
        "validate/samlcheck", LOGIN_SUCCESS, "Login", "Anmeldung";
        "validate/simplecheck", LOGIN_SUCCESS, "Login", "Anmeldung";
        "privacyidea/validate/check", LOGIN_SUCCESS, "Login", "Anmeldung";
        "privacyidea/validate/radiuscheck", LOGIN_SUCCESS, "Login", "Anmeldung";
        "oidc/login", LOGIN_SUCCESS, "Login", "Anmeldung";
        "oidc/authorize", LOGIN_SUCCESS, "Login", "Anmeldung";
    }
    Poll {
        "privacyidea/validate/polltransaction", OTHER, "Login status checked", "Anmeldestatus abgefragt";
        "validate/check_status", OTHER, "Login status checked", "Anmeldestatus abgefragt";
    }
    AdminSignIn {
        "admin/getsession", ADMIN_LOGIN_SUCCESS,
            "Administrator sign-in", "Anmeldung eines Administrators", SIGN_IN_FAILED;
        "admin/login", ADMIN_LOGIN_SUCCESS, "Administrator sign-in", "Anmeldung eines Administrators", SIGN_IN_FAILED;
        "privacyidea/auth", ADMIN_LOGIN_SUCCESS,
            "Administrator sign-in", "Anmeldung eines Administrators", SIGN_IN_FAILED;
    }
    PortalSignIn {
        "userservice/auth", SELFSERVICE_LOGIN_SUCCESS,
            "Self-service sign-in", "Anmeldung am Self-Service", SIGN_IN_FAILED;
        "userservice/login", SELFSERVICE_LOGIN_SUCCESS,
            "Self-service sign-in", "Anmeldung am Self-Service", SIGN_IN_FAILED;
    }
    SignOut {
        "admin/logout", ADMIN_LOGOUT, "Sign-out", "Abmeldung";
        "oidc/logout", OIDC_LOGOUT, "Sign-out from applications", "Abmeldung von Anwendungen";
        "userservice/logout", SELFSERVICE_LOGOUT, "Self-service sign-out", "Abmeldung vom Self-Service";
    }
    Read {
        "", OTHER, "Page opened", "Seite geöffnet";
        ".well-known/openid-configuration", OTHER, "Page opened", "Seite geöffnet";
        ".well-known/webauthn", OTHER, "Page opened", "Seite geöffnet";
        "admin/check_serial", OTHER, "Serial number checked", "Seriennummer geprüft";
        "admin/checkstatus", OTHER, "Login status viewed", "Anmeldestatus angesehen";
        "admin/getSerialByOtp", OTHER, "Token looked up by its code", "Token anhand des Codes gesucht";
        "admin/getTokenOwner", OTHER, "Owner looked up", "Besitzer nachgeschlagen";
        "admin/invitations/list", OTHER, "Invitations viewed", "Einladungen angesehen";
        "admin/invitations/show", OTHER, "Invitations viewed", "Einladungen angesehen";
        "admin/loginstats", OTHER, "Login statistics viewed", "Anmeldestatistik angesehen";
        "admin/show", OTHER, "Tokens viewed", "Token angesehen";
        "admin/totp_lookup", OTHER, "TOTP timestamp looked up", "Zeitpunkt eines Codes gesucht";
        "admin/undo/list", OTHER, "Recent token changes viewed", "Letzte Token-Änderungen angesehen";
        "admin/userlist", OTHER, "Users viewed", "Benutzer angesehen";
        "admin/grouplist", OTHER, "Groups viewed", "Gruppen angesehen";
        "admin/userstatus", OTHER, "Users viewed", "Benutzer angesehen";
        "admin/why", OTHER, "Login diagnosed", "Anmeldung analysiert";
        "admins/keys", OTHER, "API keys viewed", "API-Schlüssel angesehen";
        "admins/list", OTHER, "Administrators viewed", "Administratoren angesehen";
        "admins/roles", OTHER, "Roles viewed", "Rollen angesehen";
        "audit/key", OTHER, "Audit log viewed", "Audit-Log angesehen";
        "audit/search", OTHER, "Audit log viewed", "Audit-Log angesehen";
        "audit/status", OTHER, "Audit log viewed", "Audit-Log angesehen";
        "cluster/history", OTHER, "Audit log verified", "Audit-Log geprüft";
        "cluster/keys", OTHER, "Cluster viewed", "Cluster angesehen";
        "cluster/setup", OTHER, "Cluster viewed", "Cluster angesehen";
        "cluster/states", OTHER, "Cluster viewed", "Cluster angesehen";
        "cluster/status", OTHER, "Cluster viewed", "Cluster angesehen";
        "config/preview", OTHER, "Configuration change previewed", "Konfigurationsänderung geprüft";
        "healthcheck/status", OTHER, "Health checked", "Zustand geprüft";
        "healthz", OTHER, "Health checked", "Zustand geprüft";
        "maintenance/check_status", OTHER, "Storage status viewed", "Speicherstatus angesehen";
        "manage/context", OTHER, "Own permissions viewed", "Eigene Rechte angesehen";
        "manage/tokeninfo", OTHER, "Token viewed", "Token angesehen";
        "manage/tokenview_flexi", OTHER, "Tokens viewed", "Token angesehen";
        "manage/userview_flexi", OTHER, "Users viewed", "Benutzer angesehen";
        "metrics", OTHER, "Metrics viewed", "Metriken angesehen";
        "migration/users", OTHER, "Users listed for a migration", "Benutzer für eine Migration aufgelistet";
        "migration/compare", OTHER, "Migrated tokens compared", "Migrierte Token verglichen";
        "migration/status", OTHER, "Migration status viewed", "Stand der Migration angesehen";
        "monitoring/activeUsers", OTHER, "Statistics viewed", "Statistiken angesehen";
        "monitoring/config", OTHER, "Statistics viewed", "Statistiken angesehen";
        "monitoring/license", OTHER, "Statistics viewed", "Statistiken angesehen";
        "monitoring/storageEncryption", OTHER, "Statistics viewed", "Statistiken angesehen";
        "monitoring/tokens", OTHER, "Statistics viewed", "Statistiken angesehen";
        "monitoring/userinfo", OTHER, "Statistics viewed", "Statistiken angesehen";
        "openapi.json", OTHER, "Page opened", "Seite geöffnet";
        "privacyidea/token/", OTHER, "Plugin request", "Plugin-Anfrage";
        "readyz", OTHER, "Health checked", "Zustand geprüft";
        "reporting/maximum", OTHER, "Reports viewed", "Berichte angesehen";
        "reporting/period", OTHER, "Reports viewed", "Berichte angesehen";
        "reporting/show", OTHER, "Reports viewed", "Berichte angesehen";
        "system/checkPolicy", OTHER, "Policies tested", "Richtlinien getestet";
        "system/config/diff", OTHER, "Configuration versions compared", "Konfigurationsversionen verglichen";
        "system/config/history", OTHER, "Configuration history viewed", "Konfigurationsverlauf angesehen";
        "system/doctor", OTHER, "Security check run", "Auf Schwachstellen geprüft";
        "system/explainPolicy", OTHER, "Policies tested", "Richtlinien getestet";
        "system/getBlockedSources", OTHER, "Blocked addresses viewed", "Blockierte Adressen angesehen";
        "system/getApplications", OTHER, "Applications viewed", "Anwendungen angesehen";
        "system/getConfig", OTHER, "Settings viewed", "Einstellungen angesehen";
        "system/getDefaultRealm", OTHER, "Realms viewed", "Realms angesehen";
        "system/getPolicy", OTHER, "Policies viewed", "Richtlinien angesehen";
        "system/getPolicyDef", OTHER, "Policies viewed", "Richtlinien angesehen";
        "system/getProvider", OTHER, "Message providers viewed", "Nachrichtenanbieter angesehen";
        "system/getRadiusClients", OTHER, "RADIUS clients viewed", "RADIUS-Clients angesehen";
        "system/getRealms", OTHER, "Realms viewed", "Realms angesehen";
        "system/getReportedStatuses", OTHER, "Reports viewed", "Berichte angesehen";
        "system/getResolver", OTHER, "Resolvers viewed", "Resolver angesehen";
        "system/getResolvers", OTHER, "Resolvers viewed", "Resolver angesehen";
        "system/getSelfEnrollment", OTHER, "Self-enrollment viewed", "Selbstregistrierung angesehen";
        "system/getSigningKeys", OTHER, "Signing keys viewed", "Signaturschlüssel angesehen";
        "system/getSinks", OTHER, "Event sinks viewed", "Ereignisziele angesehen";
        "system/getSupportInfo", OTHER, "Subscription viewed", "Subskription angesehen";
        "system/isSupportValid", OTHER, "Subscription viewed", "Subskription angesehen";
        "system/leavers/plan", OTHER, "Leavers job viewed", "Token-Bereinigung angesehen";
        "system/leavers/status", OTHER, "Leavers job viewed", "Token-Bereinigung angesehen";
        "system/policies_flexi", OTHER, "Policies viewed", "Richtlinien angesehen";
        "system/previewImpact", OTHER, "Configuration change previewed", "Konfigurationsänderung geprüft";
        "system/previewLostRights", OTHER, "Policy change previewed", "Richtlinienänderung geprüft";
        "undo/list", OTHER, "Recent token changes viewed", "Letzte Token-Änderungen angesehen";
        "userservice/context", OTHER, "Own account viewed", "Eigenes Konto angesehen";
        "userservice/history", OTHER, "Own account viewed", "Eigenes Konto angesehen";
        "userservice/pre_context", OTHER, "Own account viewed", "Eigenes Konto angesehen";
        "userservice/userinfo", OTHER, "Own account viewed", "Eigenes Konto angesehen";
        "userservice/usertokenlist", OTHER, "Own account viewed", "Eigenes Konto angesehen";
        "validate/fail", OTHER, "Connection tested", "Verbindung getestet";
        "validate/ok", OTHER, "Connection tested", "Verbindung getestet";
        "api/v2/auditlog*", OTHER, "Audit log viewed", "Audit-Log angesehen";
        "api/v2/realms*", OTHER, "Realms viewed", "Realms angesehen";
        "api/v2/resolvers*", OTHER, "Resolvers viewed", "Resolver angesehen";
        "api/v2/tokens*", OTHER, "Tokens viewed", "Token angesehen";
        "auth/*", OTHER, "Page opened", "Seite geöffnet";
        "manage/*", OTHER, "Page opened", "Seite geöffnet";
        "oidc/confirm", OTHER, "Page opened", "Seite geöffnet";
        "oidc/help", OTHER, "Page opened", "Seite geöffnet";
        "oidc/jwks", OTHER, "Page opened", "Seite geöffnet";
        "oidc/language", OTHER, "Page opened", "Seite geöffnet";
        "oidc/waiting", OTHER, "Page opened", "Seite geöffnet";
        "oidc/userinfo", OTHER, "Profile read by an application", "Profil von einer Anwendung gelesen";
        "selfservice/*", OTHER, "Page opened", "Seite geöffnet";
        "static/*", OTHER, "Page opened", "Seite geöffnet";
        "system/getPolicy/*", OTHER, "Policies viewed", "Richtlinien angesehen";
        "u2f/*", OTHER, "Page opened", "Seite geöffnet";
    }
    LoginSupport {
        "oidc/token", OIDC_TOKEN, "ID token requested", "ID-Token angefordert";
        "privacyidea/validate/initialize", OTHER, "Plugin request", "Plugin-Anfrage";
        "privacyidea/validate/offlinerefill", OTHER, "Plugin request", "Plugin-Anfrage";
        "privacyidea/validate/triggerchallenge", OTHER, "Code requested", "Code angefordert";
        "ttype/edupush", LOGIN_PHONE, "Confirmed or declined on the phone", "Am Handy bestätigt oder abgelehnt";
        "ttype/push", LOGIN_PHONE, "Confirmed or declined on the phone", "Am Handy bestätigt oder abgelehnt";
        "validate/accept_transaction", LOGIN_PHONE, "Confirmed on the phone", "Am Handy bestätigt";
        "validate/initialize", OTHER, "Passkey requested", "Passkey angefordert";
        "validate/offlinerefill", OTHER, "Offline codes renewed", "Offline-Codes erneuert";
        "validate/pair", TOKEN_VERIFY, "Phone paired", "Handy gekoppelt";
        "validate/reject_transaction", LOGIN_PHONE, "Declined on the phone", "Am Handy abgelehnt";
        "validate/smspin", LOGIN_TRIGGER, "Code sent by SMS", "Code per SMS gesendet";
        "validate/triggerchallenge", LOGIN_TRIGGER, "Code requested", "Code angefordert";
    }
    Accounting {
        "radius/accounting", RADIUS_ACCOUNTING, "RADIUS accounting", "RADIUS-Accounting";
    }
    Automatic {
        "audit/gap", AUDIT_GAP, "Audit log entries lost", "Audit-Log-Einträge verloren";
        "audit/retention", AUDIT_RETENTION, "Old audit log entries removed", "Alte Audit-Log-Einträge entfernt";
        "audit/seal", OTHER, "Audit log signed", "Audit-Log signiert";
        "bootstrap", OTHER, "Cluster created", "Cluster angelegt";
        "cluster/autopilot", CLUSTER_MEMBERSHIP, "Cluster membership adjusted", "Mitglieder des Clusters angepasst";
        "format-level", OTHER, "Upgrade completed", "Aktualisierung abgeschlossen";
        "janitor", OTHER, "Expired records removed", "Abgelaufene Einträge entfernt";
        "leavers/disable", LEAVERS_DISABLE,
            "Token disabled automatically", "Token automatisch deaktiviert", TOKEN_NOT_DISABLED;
        "leavers/finish", OTHER, "Leavers job finished", "Token-Bereinigung beendet";
        "leavers/halt", LEAVERS_HALT, "Leavers job halted", "Token-Bereinigung angehalten";
        "leavers/keep", OTHER, "Automatic deletion cancelled", "Automatisches Löschen abgebrochen";
        "leavers/plan", OTHER, "Leavers job planned", "Token-Bereinigung geplant";
        "leavers/remove", LEAVERS_REMOVE, "Token deleted automatically", "Token automatisch gelöscht";
        "signing-keys", CONFIG_SIGNING_KEYS, "Signing keys updated", "Signaturschlüssel aktualisiert";
        "notice/send", OTHER, "Security notice", "Sicherheitshinweis";
        "outbox", OTHER, "Message sent", "Nachricht gesendet", MESSAGE_NOT_SENT;
        "protection/block", PROTECTION_BLOCK, "Address blocked", "Adresse blockiert";
        "protection/dropped", PROTECTION_DROPPED, "Requests not audited", "Anfragen nicht protokolliert";
        "reseal", OTHER, "Secrets re-encrypted", "Geheimnisse neu verschlüsselt";
        "token/lock", TOKEN_LOCK, "Token locked", "Token gesperrt";
        "token/lock_unfamiliar", TOKEN_LOCK_UNFAMILIAR,
            "Token locked for unfamiliar networks", "Token für fremde Netze gesperrt";
        "upgrade", OTHER, "Data migrated", "Daten migriert";
    }
    Change {
        "admin/assign", TOKEN_ASSIGN, "Token assigned", "Token zugewiesen", TOKEN_NOT_ASSIGNED;
        "admin/block", USER_BLOCK, "User blocked", "Benutzer blockiert";
        "admin/copyTokenPin", TOKEN_PIN,
            "PIN copied to another token", "PIN auf ein anderes Token kopiert", TOKEN_NOT_CHANGED;
        "admin/copyTokenUser", TOKEN_ASSIGN,
            "Owner copied to another token", "Besitzer auf ein anderes Token übertragen", TOKEN_NOT_CHANGED;
        "admin/disable", TOKEN_DISABLE, "Token disabled", "Token deaktiviert", TOKEN_NOT_DISABLED;
        "admin/enable", TOKEN_ENABLE, "Token enabled", "Token aktiviert", TOKEN_NOT_ENABLED;
        "admin/endsessions", USER_END_SESSIONS, "Sessions ended", "Sitzungen beendet";
        "admin/init", TOKEN_ENROLL, "Token enrolled", "Token ausgerollt", TOKEN_NOT_ENROLLED;
        "admin/invitations/cancel", USER_INVITE, "Invitations cancelled", "Einladungen abgebrochen";
        "admin/invitations/remind", USER_INVITE, "Reminders requested", "Erinnerungen angefordert";
        "admin/invitations/start", USER_INVITE, "Invitations started", "Einladungen gestartet";
        "admin/invite", USER_INVITE, "Enrollment link created", "Einrichtungslink erzeugt", ENROLLMENT_LINK_NOT_CREATED;
        "admin/loadtokens", TOKEN_IMPORT, "Token imported", "Token importiert", IMPORT_FAILED;
        "admin/losttoken", TOKEN_LOST, "Lost token replaced", "Verlorenes Token ersetzt", LOST_TOKEN_NOT_REPLACED;
        "admin/purge", TOKEN_PURGE, "Token purged", "Token endgültig gelöscht";
        "admin/remove", TOKEN_REMOVE, "Token deleted", "Token gelöscht", TOKEN_NOT_DELETED;
        "admin/reset", TOKEN_UNLOCK, "Token unlocked", "Token entsperrt", TOKEN_NOT_UNLOCKED;
        "admin/resync", TOKEN_RESYNC, "Token resynced", "Token synchronisiert", RESYNC_FAILED;
        "admin/set", TOKEN_CHANGE, "Token changed", "Token geändert", TOKEN_NOT_CHANGED;
        "admin/setPin", TOKEN_PIN, "PIN set", "PIN gesetzt", TOKEN_NOT_CHANGED;
        "admin/setValidity", TOKEN_CHANGE, "Token validity changed", "Token-Gültigkeit geändert", TOKEN_NOT_CHANGED;
        "admin/testresolver", OTHER, "Resolver tested", "Resolver getestet", TEST_FAILED;
        "admin/tokenrealm", TOKEN_CHANGE, "Token realms changed", "Realms eines Tokens geändert", TOKEN_NOT_CHANGED;
        "admin/unassign", TOKEN_UNASSIGN, "Token unassigned", "Token-Zuweisung aufgehoben", TOKEN_NOT_CHANGED;
        "admin/unblock", USER_UNBLOCK, "User unblocked", "Benutzer freigegeben";
        "admin/undo/restore", OTHER, "Undo requested", "Rückgängigmachen angefordert";
        "admin/unpair", TOKEN_CHANGE, "Pairing removed", "Kopplung aufgehoben";
        "admin/verify", TOKEN_VERIFY, "New token verified", "Neues Token bestätigt", TEST_FAILED;
        "admins/add", ADMIN_ADD, "Administrator added", "Administrator angelegt", ADMINISTRATOR_NOT_ADDED;
        "admins/keys/create", ADMIN_API_KEY, "API key created", "API-Schlüssel angelegt";
        "admins/keys/revoke", ADMIN_API_KEY, "API key revoked", "API-Schlüssel widerrufen";
        "admins/password", ADMIN_PASSWORD,
            "Administrator password set", "Passwort eines Administrators gesetzt", PASSWORD_NOT_CHANGED;
        "admins/recover", ADMIN_RECOVER, "Administrator recovered", "Administrator wiederhergestellt";
        "admins/remove", ADMIN_REMOVE, "Administrator removed", "Administrator entfernt";
        "admins/roles/add", ADMIN_ADD, "Administrator added", "Administrator angelegt";
        "admins/roles/remove", ADMIN_ROLE, "Role removed", "Rolle entzogen";
        "admins/roles/set", ADMIN_ROLE, "Role assigned", "Rolle vergeben";
        "admins/setup-token", CLUSTER_MEMBERSHIP, "Setup token created", "Setup-Token erstellt";
        "audit/trail", OTHER, "Audit log exported", "Audit-Log exportiert";
        "cluster/backup", CLUSTER_BACKUP, "Backup taken", "Sicherung erstellt";
        "cluster/backup/verified", OTHER, "Backup verified", "Sicherung geprüft";
        "cluster/compare", OTHER, "Nodes compared", "Knoten verglichen";
        "cluster/history/sign", OTHER, "Audit log signed", "Audit-Log signiert";
        "cluster/join", CLUSTER_MEMBERSHIP, "Node joined", "Knoten aufgenommen";
        "cluster/keys/rotate", CLUSTER_KEY_ROTATION, "Cluster key rotated", "Cluster-Schlüssel gewechselt";
        "cluster/leave", CLUSTER_MEMBERSHIP, "Node left", "Knoten ausgetreten";
        "cluster/recover", CLUSTER_RECOVER, "Cluster recovered", "Cluster wiederhergestellt";
        "cluster/remove", CLUSTER_MEMBERSHIP, "Node removed", "Knoten entfernt";
        "cluster/setup/redeem", CLUSTER_MEMBERSHIP, "Setup token redeemed", "Setup-Token eingelöst";
        "cluster/snapshot", OTHER, "Snapshot taken", "Snapshot erstellt";
        "cluster/token", CLUSTER_MEMBERSHIP, "Node invited", "Knoten eingeladen";
        "cluster/transfer", OTHER, "Leadership transferred", "Leader gewechselt";
        "config/apply", CONFIG_APPLY, "Configuration file applied", "Konfigurationsdatei angewendet";
        "config/rollback", CONFIG_ROLLBACK, "Configuration rolled back", "Konfiguration zurückgesetzt";
        "gettoken/getmultiotp", TOKEN_READ_OTP, "Codes retrieved", "Codes ausgelesen";
        "gettoken/getotp", TOKEN_READ_OTP, "Code retrieved", "Code ausgelesen";
        "maintenance/setLogLevel", CONFIG_SETTING, "Log level changed", "Log-Level geändert";
        "migration/admins", OTHER, "Administrators migrated", "Administratoren migriert";
        "migration/audit", OTHER, "Old audit log exported", "Altes Protokoll exportiert";
        "migration/changes", OTHER, "Changes since migration listed", "Änderungen seit der Migration aufgelistet";
        "migration/policies", CONFIG_POLICY, "Policies migrated", "Richtlinien migriert";
        "migration/tokens", TOKEN_IMPORT, "Tokens migrated", "Token migriert";
        "privacyidea/token/init", OTHER, "Plugin request", "Plugin-Anfrage";
        "protection/unblock", PROTECTION_UNBLOCK, "Address unblocked", "Adresse freigegeben";
        "reporting/delete_all", OTHER, "Reports deleted", "Berichte gelöscht";
        "reporting/delete_before", OTHER, "Reports deleted", "Berichte gelöscht";
        "restore", CLUSTER_RESTORE, "Backup restored", "Sicherung eingespielt";
        "system/changeRealmAliases", CONFIG_REALM, "Realm aliases changed", "Realm-Aliasse geändert";
        "system/config/apply", CONFIG_APPLY, "Configuration file applied", "Konfigurationsdatei angewendet";
        "system/config/export", OTHER, "Configuration exported", "Konfiguration exportiert";
        "system/config/rollback", CONFIG_ROLLBACK, "Configuration rolled back", "Konfiguration zurückgesetzt";
        "system/delApplication", CONFIG_APPLICATION,
            "Application removed", "Anwendung entfernt", CONFIGURATION_NOT_CHANGED;
        "system/delApplicationKey", CONFIG_APPLICATION,
            "Application key revoked", "Anwendungsschlüssel widerrufen", CONFIGURATION_NOT_CHANGED;
        "system/delConfig", CONFIG_SETTING, "Setting removed", "Einstellung entfernt", CONFIGURATION_NOT_CHANGED;
        "system/delPolicy", CONFIG_POLICY, "Policy deleted", "Richtlinie gelöscht", POLICY_NOT_DELETED;
        "system/delProvider", CONFIG_PROVIDER,
            "Message provider deleted", "Nachrichtenanbieter gelöscht", CONFIGURATION_NOT_CHANGED;
        "system/delRadiusClient", CONFIG_RADIUS_CLIENT,
            "RADIUS client removed", "RADIUS-Client entfernt", CONFIGURATION_NOT_CHANGED;
        "system/delRealm", CONFIG_REALM, "Realm deleted", "Realm gelöscht", CONFIGURATION_NOT_CHANGED;
        "system/delResolver", CONFIG_RESOLVER, "Resolver deleted", "Resolver gelöscht", CONFIGURATION_NOT_CHANGED;
        "system/delSink", CONFIG_SINK, "Event sink removed", "Ereignisziel entfernt", CONFIGURATION_NOT_CHANGED;
        "system/importPolicy", CONFIG_POLICY, "Policies imported", "Richtlinien importiert", IMPORT_FAILED;
        "system/leavers/run", OTHER, "Leavers job started", "Token-Bereinigung gestartet";
        "system/rotateSigningKeys", CONFIG_SIGNING_KEYS,
            "Signing keys rotated", "Signaturschlüssel gewechselt", CONFIGURATION_NOT_CHANGED;
        "system/setApplication", CONFIG_APPLICATION,
            "Application saved", "Anwendung gespeichert", CONFIGURATION_NOT_CHANGED;
        "system/setApplicationKey", CONFIG_APPLICATION,
            "Application key added", "Anwendungsschlüssel hinzugefügt", CONFIGURATION_NOT_CHANGED;
        "system/setConfig", CONFIG_SETTING, "Settings changed", "Einstellungen geändert", CONFIGURATION_NOT_CHANGED;
        "system/setDefault", CONFIG_SETTING, "Settings changed", "Einstellungen geändert", CONFIGURATION_NOT_CHANGED;
        "system/setDefaultProvider", CONFIG_PROVIDER,
            "Default message provider set", "Standard-Nachrichtenanbieter gewählt", CONFIGURATION_NOT_CHANGED;
        "system/setDefaultRealm", CONFIG_REALM,
            "Default realm set", "Standard-Realm gewählt", CONFIGURATION_NOT_CHANGED;
        "system/setPolicy", CONFIG_POLICY, "Policy saved", "Richtlinie gespeichert", POLICY_NOT_SAVED;
        "system/setProvider", CONFIG_PROVIDER,
            "Message provider saved", "Nachrichtenanbieter gespeichert", MESSAGE_PROVIDER_NOT_SAVED;
        "system/setRadiusClient", CONFIG_RADIUS_CLIENT,
            "RADIUS client saved", "RADIUS-Client gespeichert", RADIUS_CLIENT_NOT_SAVED;
        "system/setRealm", CONFIG_REALM, "Realm saved", "Realm gespeichert", REALM_NOT_SAVED;
        "system/setResolver", CONFIG_RESOLVER, "Resolver saved", "Resolver gespeichert", RESOLVER_NOT_SAVED;
        "system/setSelfEnrollment", CONFIG_POLICY,
            "Self-enrollment changed", "Selbstregistrierung geändert", CONFIGURATION_NOT_CHANGED;
        "system/setSink", CONFIG_SINK, "Event sink saved", "Ereignisziel gespeichert", CONFIGURATION_NOT_CHANGED;
        "system/setSupport", CONFIG_SETTING,
            "Subscription installed", "Subskription eingespielt", CONFIGURATION_NOT_CHANGED;
        "system/setupSecurityModule", OTHER,
            "Security module set up", "Sicherheitsmodul eingerichtet", CONFIGURATION_NOT_CHANGED;
        "system/testApplication", OTHER, "Application tested", "Anwendung getestet", TEST_FAILED;
        "system/testProvider", OTHER, "Message provider tested", "Nachrichtenanbieter getestet", TEST_FAILED;
        "system/testProviderDraft", OTHER, "Message provider tested", "Nachrichtenanbieter getestet", TEST_FAILED;
        "system/testRadiusClient", OTHER, "RADIUS client tested", "RADIUS-Client getestet", TEST_FAILED;
        "system/testResolverDraft", OTHER, "Resolver tested", "Resolver getestet", TEST_FAILED;
        "system/testSink", OTHER, "Event sink tested", "Ereignisziel getestet", TEST_FAILED;
        "system/unblockSource", OTHER, "Address unblocked", "Adresse freigegeben";
        "tools/import_users", USER_IMPORT, "Users imported", "Benutzer importiert", IMPORT_FAILED;
        "tools/migrate_resolver", TOKEN_CHANGE,
            "Tokens moved to another resolver", "Token zu einem anderen Resolver verschoben";
        "tools/replace_resolver", CONFIG_RESOLVER, "Resolver replaced", "Resolver ersetzt", CONFIGURATION_NOT_CHANGED;
        "tools/setPassword", ADMIN_PASSWORD, "Own password changed", "Eigenes Passwort geändert", PASSWORD_NOT_CHANGED;
        "undo/restore", TOKEN_RESTORE, "Token change undone", "Token-Änderung rückgängig gemacht";
        "userservice/activate_check_status", TOKEN_VERIFY,
            "Phone confirmation requested", "Bestätigung am Handy angefordert";
        "userservice/activate_init", TOKEN_VERIFY, "Phone confirmation requested", "Bestätigung am Handy angefordert";
        "userservice/activateocratoken", TOKEN_VERIFY,
            "Phone confirmation requested", "Bestätigung am Handy angefordert";
        "userservice/assign", TOKEN_ASSIGN, "Token self-assigned", "Token selbst zugewiesen", TOKEN_NOT_ASSIGNED;
        "userservice/delete", TOKEN_REMOVE, "Token deleted", "Token gelöscht", TOKEN_NOT_DELETED;
        "userservice/disable", TOKEN_DISABLE, "Token disabled", "Token deaktiviert", TOKEN_NOT_DISABLED;
        "userservice/enable", TOKEN_ENABLE, "Token enabled", "Token aktiviert", TOKEN_NOT_ENABLED;
        "userservice/enroll", TOKEN_ENROLL, "Token setup started", "Token-Einrichtung gestartet", TOKEN_NOT_ENROLLED;
        "userservice/fido2_activate_begin", TOKEN_VERIFY, "Passkey set up", "Passkey eingerichtet";
        "userservice/fido2_activate_finish", TOKEN_VERIFY, "Passkey set up", "Passkey eingerichtet";
        "userservice/finishocra2token", TOKEN_VERIFY, "New token verified", "Neues Token bestätigt";
        "userservice/getSerialByOtp", OTHER, "Token looked up by its code", "Token anhand des Codes gesucht";
        "userservice/link", SELFSERVICE_LINK,
            "Enrollment link used", "Einrichtungslink verwendet", ENROLLMENT_LINK_REJECTED;
        "userservice/reset", TOKEN_UNLOCK, "Token unlocked", "Token entsperrt", TOKEN_NOT_UNLOCKED;
        "userservice/resync", TOKEN_RESYNC, "Token resynced", "Token synchronisiert", RESYNC_FAILED;
        "userservice/setdescription", TOKEN_CHANGE, "Token renamed", "Token umbenannt", TOKEN_NOT_CHANGED;
        "userservice/setmpin", TOKEN_PIN, "PIN set", "PIN gesetzt", TOKEN_NOT_CHANGED;
        "userservice/setpin", TOKEN_PIN, "PIN set", "PIN gesetzt", TOKEN_NOT_CHANGED;
        "userservice/unassign", TOKEN_UNASSIGN, "Token unassigned", "Token-Zuweisung aufgehoben", TOKEN_NOT_CHANGED;
        "userservice/verify", TOKEN_VERIFY, "Token tested", "Token getestet", TEST_FAILED;
    }
}

const ADMINISTRATOR_NOT_ADDED: Label = ["Administrator not added", "Administrator nicht angelegt"];
const CONFIGURATION_NOT_CHANGED: Label = ["Configuration not changed", "Konfiguration nicht geändert"];
const ENROLLMENT_LINK_NOT_CREATED: Label = ["Enrollment link not created", "Einrichtungslink nicht erzeugt"];
const ENROLLMENT_LINK_REJECTED: Label = ["Enrollment link rejected", "Einrichtungslink abgelehnt"];
const IMPORT_FAILED: Label = ["Import failed", "Import fehlgeschlagen"];
const LOST_TOKEN_NOT_REPLACED: Label = ["Lost token not replaced", "Verlorenes Token nicht ersetzt"];
const MESSAGE_NOT_SENT: Label = ["Message not sent", "Nachricht nicht gesendet"];
const MESSAGE_PROVIDER_NOT_SAVED: Label =
    ["Message provider not saved", "Nachrichtenanbieter nicht gespeichert"];
const PASSWORD_NOT_CHANGED: Label = ["Password not changed", "Passwort nicht geändert"];
const POLICY_NOT_DELETED: Label = ["Policy not deleted", "Richtlinie nicht gelöscht"];
const POLICY_NOT_SAVED: Label = ["Policy not saved", "Richtlinie nicht gespeichert"];
const RADIUS_CLIENT_NOT_SAVED: Label = ["RADIUS client not saved", "RADIUS-Client nicht gespeichert"];
const REALM_NOT_SAVED: Label = ["Realm not saved", "Realm nicht gespeichert"];
const RESOLVER_NOT_SAVED: Label = ["Resolver not saved", "Resolver nicht gespeichert"];
const RESYNC_FAILED: Label = ["Resync failed", "Synchronisieren fehlgeschlagen"];
const SIGN_IN_FAILED: Label = ["Sign-in failed", "Anmeldung fehlgeschlagen"];
const TEST_FAILED: Label = ["Test failed", "Test fehlgeschlagen"];
const TOKEN_NOT_ASSIGNED: Label = ["Token not assigned", "Token nicht zugewiesen"];
const TOKEN_NOT_CHANGED: Label = ["Token not changed", "Token nicht geändert"];
const TOKEN_NOT_DELETED: Label = ["Token not deleted", "Token nicht gelöscht"];
const TOKEN_NOT_DISABLED: Label = ["Token not disabled", "Token nicht deaktiviert"];
const TOKEN_NOT_ENABLED: Label = ["Token not enabled", "Token nicht aktiviert"];
const TOKEN_NOT_ENROLLED: Label = ["Token not enrolled", "Token nicht ausgerollt"];
const TOKEN_NOT_UNLOCKED: Label = ["Token not unlocked", "Token nicht entsperrt"];
