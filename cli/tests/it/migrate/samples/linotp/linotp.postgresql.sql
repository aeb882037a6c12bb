--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: Config; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public."Config" (
    "Key" character varying(255) NOT NULL,
    "Value" character varying(2000),
    "Type" character varying(2000),
    "Description" character varying(2000)
);


--
-- Name: REPORTING; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public."REPORTING" (
    "R_ID" integer NOT NULL,
    "R_TIMESTAMP" timestamp without time zone,
    "R_EVENT" character varying(250),
    "R_REALM" character varying(250),
    "R_PARAMETER" character varying(250),
    "R_VALUE" character varying(250),
    "R_COUNT" integer,
    "R_DETAIL" character varying(2000),
    "R_SESSION" character varying(250),
    "R_DESCRIPTION" character varying(2000)
);


--
-- Name: REPORTING_R_ID_seq; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public."REPORTING_R_ID_seq"
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: REPORTING_R_ID_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: -
--

ALTER SEQUENCE public."REPORTING_R_ID_seq" OWNED BY public."REPORTING"."R_ID";


--
-- Name: Realm; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public."Realm" (
    id integer NOT NULL,
    name character varying(255) NOT NULL,
    "default" boolean,
    option character varying(40)
);


--
-- Name: Realm_id_seq; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public."Realm_id_seq"
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: Realm_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: -
--

ALTER SEQUENCE public."Realm_id_seq" OWNED BY public."Realm".id;


--
-- Name: Token; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public."Token" (
    "LinOtpTokenId" integer NOT NULL,
    "LinOtpTokenDesc" character varying(80),
    "LinOtpTokenSerialnumber" character varying(40) NOT NULL,
    "LinOtpTokenType" character varying(30),
    "LinOtpTokenInfo" character varying(2000),
    "LinOtpTokenPinUser" character varying(512),
    "LinOtpTokenPinUserIV" character varying(32),
    "LinOtpIdResolver" character varying(120),
    "LinOtpIdResClass" character varying(120),
    "LinOtpUserid" character varying(320),
    "LinOtpSeed" character varying(32),
    "LinOtpOtpLen" integer,
    "LinOtpPinHash" character varying(512),
    "LinOtpKeyEnc" character varying(1024),
    "LinOtpKeyIV" character varying(32),
    "LinOtpMaxFail" integer,
    "LinOtpIsactive" boolean,
    "LinOtpFailCount" integer,
    "LinOtpCount" integer,
    "LinOtpCountWindow" integer,
    "LinOtpSyncWindow" integer,
    "LinOtpCreationDate" timestamp without time zone,
    "LinOtpLastAuthSuccess" timestamp without time zone,
    "LinOtpLastAuthMatch" timestamp without time zone
);


--
-- Name: TokenRealm; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public."TokenRealm" (
    id integer NOT NULL,
    token_id integer,
    realm_id integer
);


--
-- Name: TokenRealm_id_seq; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public."TokenRealm_id_seq"
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: TokenRealm_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: -
--

ALTER SEQUENCE public."TokenRealm_id_seq" OWNED BY public."TokenRealm".id;


--
-- Name: Token_LinOtpTokenId_seq; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public."Token_LinOtpTokenId_seq"
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: Token_LinOtpTokenId_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: -
--

ALTER SEQUENCE public."Token_LinOtpTokenId_seq" OWNED BY public."Token"."LinOtpTokenId";


--
-- Name: audit; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.audit (
    id integer NOT NULL,
    "timestamp" character varying(30),
    signature character varying(512),
    action character varying(30),
    success character varying(30),
    serial character varying(30),
    tokentype character varying(40),
    "user" character varying(255),
    realm character varying(255),
    administrator character varying(255),
    action_detail character varying(512),
    info character varying(512),
    linotp_server character varying(80),
    client character varying(80),
    log_level character varying(20),
    clearance_level integer
);


--
-- Name: audit_id_seq; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public.audit_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: audit_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: -
--

ALTER SEQUENCE public.audit_id_seq OWNED BY public.audit.id;


--
-- Name: challenges; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.challenges (
    id integer NOT NULL,
    transid character varying(64) NOT NULL,
    ptransid character varying(64),
    data character varying(512),
    bdata bytea,
    challenge character varying(512),
    lchallenge character varying(2000),
    bchallenge bytea,
    session character varying(512),
    tokenserial character varying(64),
    "timestamp" timestamp without time zone,
    received_count integer,
    received_tan boolean,
    valid_tan boolean
);


--
-- Name: challenges_id_seq; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public.challenges_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: challenges_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: -
--

ALTER SEQUENCE public.challenges_id_seq OWNED BY public.challenges.id;


--
-- Name: imported_user; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.imported_user (
    groupid character varying(100) NOT NULL,
    userid character varying(100) NOT NULL,
    username character varying(255),
    phone character varying(100),
    mobile character varying(100),
    email character varying(100),
    surname character varying(100),
    givenname character varying(100),
    password character varying(255)
);


--
-- Name: logging_config; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.logging_config (
    name character varying(200) NOT NULL,
    level integer
);


--
-- Name: REPORTING R_ID; Type: DEFAULT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."REPORTING" ALTER COLUMN "R_ID" SET DEFAULT nextval('public."REPORTING_R_ID_seq"'::regclass);


--
-- Name: Realm id; Type: DEFAULT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."Realm" ALTER COLUMN id SET DEFAULT nextval('public."Realm_id_seq"'::regclass);


--
-- Name: Token LinOtpTokenId; Type: DEFAULT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."Token" ALTER COLUMN "LinOtpTokenId" SET DEFAULT nextval('public."Token_LinOtpTokenId_seq"'::regclass);


--
-- Name: TokenRealm id; Type: DEFAULT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."TokenRealm" ALTER COLUMN id SET DEFAULT nextval('public."TokenRealm_id_seq"'::regclass);


--
-- Name: audit id; Type: DEFAULT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.audit ALTER COLUMN id SET DEFAULT nextval('public.audit_id_seq'::regclass);


--
-- Name: challenges id; Type: DEFAULT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.challenges ALTER COLUMN id SET DEFAULT nextval('public.challenges_id_seq'::regclass);


--
-- Data for Name: Config; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public."Config" VALUES
	('linotp.sql_data_model_version', '4.0.0.0', '', ''),
	('linotp.sqlresolver.Connect.LinOTP_local_admins', '', 'text', 'None'),
	('linotp.sqlresolver.conParams.LinOTP_local_admins', '', 'text', 'None'),
	('linotp.sqlresolver.Database.LinOTP_local_admins', '', 'text', 'None'),
	('linotp.sqlresolver.Driver.LinOTP_local_admins', '', 'text', 'None'),
	('linotp.sqlresolver.Encoding.LinOTP_local_admins', 'utf-8', 'text', 'None'),
	('linotp.sqlresolver.Limit.LinOTP_local_admins', '1000', 'int', 'None'),
	('linotp.sqlresolver.Map.LinOTP_local_admins', '{"userid": "userid", "username": "username", "phone": "phone", "mobile": "mobile", "email": "email", "surname": "surname", "givenname": "givenname", "password": "password", "groupid": "groupid"}', 'text', 'None'),
	('linotp.sqlresolver.Password.LinOTP_local_admins', 'a31b6178b78637d5e4fa5fb5f19d5493:599e786159a3f544d1bb0d810830587d', 'text', 'None'),
	('linotp.sqlresolver.Port.LinOTP_local_admins', '', 'text', 'None'),
	('linotp.sqlresolver.readonly.LinOTP_local_admins', 'True', 'boolean', 'None'),
	('linotp.sqlresolver.Server.LinOTP_local_admins', '', 'text', 'None'),
	('linotp.sqlresolver.Table.LinOTP_local_admins', 'imported_user', 'text', 'None'),
	('linotp.sqlresolver.User.LinOTP_local_admins', '', 'text', 'None'),
	('linotp.sqlresolver.Where.LinOTP_local_admins', 'groupid = ''LinOTP_local_admins''', 'text', 'None'),
	('linotp.useridresolver.group.linotp_admins', 'useridresolver.SQLIdResolver.IdResolver.LinOTP_local_admins,useridresolver.LDAPIdResolver.IdResolver.werkldap', NULL, NULL),
	('linotp.DefaultMaxFailCount', '10', NULL, NULL),
	('linotp.DefaultCountWindow', '10', 'int', 'The default lookup window for tokens out of sync '),
	('linotp.DefaultSyncWindow', '1000', 'int', 'The default lookup window for tokens out of sync '),
	('linotp.DefaultChallengeValidityTime', '120', 'int', 'The default time, a challenge is regarded as valid.'),
	('linotp.DefaultResetFailCount', 'True', 'bool', 'The default maximum count for unsucessful logins'),
	('linotp.DefaultOtpLen', '6', 'int', 'The default len of the otp values'),
	('linotp.FIDO2ChallengeValidityTime', '120', 'int', 'The time span (in seconds) that a FIDO2 challenge is considered valid.'),
	('linotp.QRTokenOtpLen', '8', 'int', 'The default len of the otp values'),
	('linotp.QRChallengeValidityTime', '150', 'int', 'The default qrtoken time, a challenge is regarded as valid.'),
	('linotp.QRMaxChallenges', '4', 'int', 'Maximum open QRToken challenges'),
	('linotp.PushChallengeValidityTime', '150', 'int', 'The pushtoken default time, a challenge is regarded as valid.'),
	('linotp.PushMaxChallenges', '4', 'int', 'Maximum open pushtoken challenges'),
	('linotp.PrependPin', 'True', 'bool', 'is the pin prepended - most cases'),
	('linotp.FailCounterIncOnFalsePin', 'True', 'bool', 'increment the FailCounter, if pin did not match'),
	('linotp.SMSProvider', 'smsprovider.HttpSMSProvider.HttpSMSProvider', 'text', 'SMS Default Provider via HTTP'),
	('linotp.SMSProviderTimeout', '300', 'int', 'Timeout until registration must be done'),
	('linotp.SMSBlockingTimeout', '30', 'int', 'Delay until next challenge is created'),
	('linotp.DefaultBlockingTimeout', '0', 'int', 'Delay until next challenge is created'),
	('linotp.totp.timeStep', '30', 'int', 'Time stepping of the time based otp token '),
	('linotp.totp.timeWindow', '300', 'int', 'Lookahead time window of the time based otp token '),
	('linotp.totp.timeShift', '0', 'int', 'Shift between server and totp token'),
	('linotp.AutoResyncTimeout', '240', 'int', 'Autosync timeout for an totp token'),
	('linotp.EmailProvider', 'linotp.provider.emailprovider.SMTPEmailProvider', 'string', 'Default EmailProvider class'),
	('linotp.EmailChallengeValidityTime', '600', 'int', 'Time that an e-mail token challenge stays valid (seconds)'),
	('linotp.EmailBlockingTimeout', '120', 'int', 'Time during which no new e-mail is sent out'),
	('linotp.certificates.use_system_certificates', 'False', 'bool', 'use system certificate handling'),
	('linotp.user_lookup_cache.enabled', 'False', 'bool', 'enable user loookup caching'),
	('linotp.resolver_lookup_cache.enabled', 'False', 'bool', 'enable realm resolver caching'),
	('linotp.user_lookup_cache.expiration', '64800', 'int', 'expiration of user caching entries'),
	('linotp.resolver_lookup_cache.expiration', '64800', 'int', 'expiration of resolver caching entries'),
	('linotp.policy_action_validation', 'True', 'bool', 'validate policy action values'),
	('linotp.SecretKey.Partition.0', '19ba092d5e69834b0d604614a19f8da3:92ee3fedef4cf8e95533972fa9587c7f3773fca1faeacdcfd20f8b866207d85e5996b527ac6814c3a039027e77d77c14e2f516c2809701acd4b1a887fd5f72ad12c8ea0dadf5ab9f9045f111436bf5d02685e89d898d799532f1cf9eed68219de27706ee88ade083d5abbe17f1bd2f16ba34cedbe10b601d23fbf007c07c807d7ea0582746f275e24103edf7ded5fbaffd5f733d798d551d9e769bff646695a81e19c25a696cfc0c301464aa60ef963485c2241452d9119af6f651b76822b3e3', 'encrypted_data', 'None'),
	('linotp.Config', '2026-12-18 15:48:48.080555', NULL, NULL),
	('linotp.PublicKey.Partition.0', 'eea00a733dee535acd73354eb06bbfd7:85075eee9b355465a1fcf7b288d0e0dd29b22d51f2621340ed6ef4b6b6235e427ae5839fe0b121a94618e6762106cfa14606a3a47c9f67b3d202a1ac2a76f07b06842c9b99426cc857c4a263998e58573ef6a2a940e13f8f6a600aa536b01c75', 'encrypted_data', 'None'),
	('linotp.passwdresolver.fileName.personal', '/srv/users.passwd', 'str', 'None'),
	('linotp.ldapresolver.UIDTYPE.werkldap', 'entryUUID', 'str', 'None'),
	('linotp.ldapresolver.EnforceTLS.werkldap', 'False', 'boolean', 'None'),
	('linotp.ldapresolver.only_trusted_certs.werkldap', 'False', 'boolean', 'None'),
	('linotp.ldapresolver.NOREFERRALS.werkldap', 'True', 'boolean', 'None'),
	('linotp.ldapresolver.PROXY.werkldap', 'False', 'boolean', 'None'),
	('linotp.ldapresolver.TIMEOUT.werkldap', '5;5', 'str', 'None'),
	('linotp.ldapresolver.SIZELIMIT.werkldap', '500', 'int', 'None'),
	('linotp.ldapresolver.LDAPURI.werkldap', 'ldap://127.0.0.1:29510', 'str', 'None'),
	('linotp.ldapresolver.LDAPBASE.werkldap', 'ou=people,dc=werk,dc=example', 'str', 'None'),
	('linotp.ldapresolver.BINDDN.werkldap', 'cn=otp,dc=werk,dc=example', 'str', 'None'),
	('linotp.ldapresolver.BINDPW.werkldap', '921cc0d70866c3b3f236ef6768695b99:6031501df6fc5d5c39920b59597f936bd3c4f3fbf1b776d0b4ce8f246d9401ed', 'encrypted_data', 'None'),
	('linotp.ldapresolver.LOGINNAMEATTRIBUTE.werkldap', 'uid', 'str', 'None'),
	('linotp.ldapresolver.LDAPFILTER.werkldap', '(&(uid=%s)(objectClass=inetOrgPerson))', 'str', 'None'),
	('linotp.ldapresolver.LDAPSEARCHFILTER.werkldap', '(uid=*)(objectClass=inetOrgPerson)', 'str', 'None'),
	('linotp.ldapresolver.USERINFO.werkldap', '{"username": "uid", "phone": "telephoneNumber", "mobile": "mobile", "email": "mail", "surname": "sn", "givenname": "givenName"}', 'str', 'None'),
	('linotp.sqlresolver.Connect.kundenimport', '', 'str', NULL),
	('linotp.sqlresolver.Driver.kundenimport', '', 'str', NULL),
	('linotp.sqlresolver.Server.kundenimport', '', 'str', NULL),
	('linotp.sqlresolver.Port.kundenimport', '', 'str', NULL),
	('linotp.sqlresolver.Database.kundenimport', '', 'str', NULL),
	('linotp.sqlresolver.User.kundenimport', '', 'str', NULL),
	('linotp.sqlresolver.conParams.kundenimport', '', 'str', NULL),
	('linotp.sqlresolver.Limit.kundenimport', '1000', 'int', NULL),
	('linotp.sqlresolver.Table.kundenimport', 'imported_user', 'str', NULL),
	('linotp.sqlresolver.Where.kundenimport', 'groupid = ''kundenimport''', 'str', NULL),
	('linotp.sqlresolver.Map.kundenimport', '{"groupid": "groupid", "userid": "userid", "username": "username", "phone": "phone", "mobile": "mobile", "email": "email", "surname": "surname", "givenname": "givenname", "password": "password"}', 'str', NULL),
	('linotp.sqlresolver.Encoding.kundenimport', 'utf-8', 'str', NULL),
	('linotp.sqlresolver.Password.kundenimport', '416922d57ff1e90109a1d6d824195e75:5eb4f6ba7d23678e9c136b73b8787913', 'encrypted_data', NULL),
	('linotp.sqlresolver.readonly.kundenimport', 'True', 'boolean', NULL),
	('linotp.useridresolver.group.werk', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', NULL, NULL),
	('linotp.useridresolver.group.kunden', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', NULL, NULL),
	('linotp.useridresolver.group.archiv', 'useridresolver.PasswdIdResolver.IdResolver.personal', NULL, NULL),
	('linotp.AutoResync', 'True', NULL, NULL),
	('linotp.splitAtSign', 'True', NULL, NULL),
	('linotp.PassOnUserNotFound', 'False', NULL, NULL),
	('linotp.SMSProvider.gateway', 'smsprovider.HttpSMSProvider.HttpSMSProvider', NULL, NULL),
	('linotp.SMSProvider.gateway.Timeout', '10', NULL, NULL),
	('linotp.SMSProvider.gateway.Config', '1ae25fa9326a982fac5800bee9698a0b:b455c56203377c902955a6342531ccb690aafc2c5112179b12ccdbe4cdb92027b3d2e0f344745200078e6904bce77a6b58e9304ab03bc107209558f400ca583fc78ecf379986dde75598a88b29d4466cfb8d1d3b8e27b3de21bd8264db7bf9dd6f5f06ddac489731ffc3a4ec3cc91bd56d9f9b6473675c2e947a4dbc29ba8f11a32448a1954f5a73689befba041c0d3561cfe50dc7def5fff05c1698c083592c5b0a2ed4ddf65f3c182dbffba616450c5fd565f92ce9d71901a9492156ca3d87df4ff9217277eb76aae6d29f576237a70b1ce6455e19198859764ab9a2c0ef2231cca5a7862a3e875ed9a33263f7928ded8c79b0201e9ab73a704c6332a05ac572663ec332e9eb3f44ab4d243bfafb2ddc41f50ab254acf07ec7efa67cd5b50dd258b666db56259a583f8b41832c8ec21d32a51700112b8cae02824d3d98b6b83ffb5e76b35b1aa8119812652e1e143d02ca09c997d3a884d4516f2b01757e7a9996ec7280bfd9f2ce1387bf78c6627ae86abb0665f9c6a19027073766896b2354f739fda2d9ce5cdb05753050651cf5e17051c3349d77874b4679b8cb963f0a', 'encrypted_data', NULL),
	('linotp.Provider.Default.sms_provider', 'gateway', NULL, NULL),
	('linotp.EmailProvider.postamt', 'linotp.provider.emailprovider.SMTPEmailProvider', NULL, NULL),
	('linotp.EmailProvider.postamt.Timeout', '30', NULL, NULL),
	('linotp.EmailProvider.postamt.Config', '4133f005ebd39b59e9ae8924b237ce03:4fef0c34ccc0dc3a04461094998b4c9d554a924e426685e776bd8fc285aac188e5cf7ce3762663abc628ba147e61e334889d46272fecb3e1995ee2428d5f53ae3ff6d371585f6201445e559001f56db342d3f719e6a5e25191704d8c0a11ae84fc8b30ed5db688cdd0d8f430e9e019e7b16793b602587b7a7cef4e2c7cb21f7c7519609f882adb9b1a80804f2ecf47711cecc94fa37b1b98d1f96120f89db8f52c4b6be00191b11b45817cd32816627d8a90944fb6584df4eabdb124d627aa9d8382bb46e75f2347640dc56ce8590132cbf1134257655a5ea24e8e5eaa81f3b43da0325b7ccc41570393b9ee4d8319ad5210c8b9d3a7868d8f3afea8cc1197a3d6ce16d95143e706146460c5bf8f668e42079d3e8acb3143147d5d58fe2e67d883d93657fa7ce382b1425738d716c57155f31f75e0cde2392042a4192105ded53bb9d26517a431724680b88dd79950a4', 'encrypted_data', NULL),
	('linotp.Provider.Default.email_provider', 'postamt', NULL, NULL),
	('linotp.sqlresolver.Connect.portalsql', '', 'str', NULL),
	('linotp.sqlresolver.Driver.portalsql', 'postgresql+psycopg2', 'str', NULL),
	('linotp.sqlresolver.Server.portalsql', '127.0.0.1', 'str', NULL),
	('linotp.sqlresolver.Port.portalsql', '29530', 'str', NULL),
	('linotp.sqlresolver.Database.portalsql', 'portal', 'str', NULL),
	('linotp.sqlresolver.User.portalsql', 'leser', 'str', NULL);
INSERT INTO public."Config" VALUES
	('linotp.sqlresolver.conParams.portalsql', '', 'str', NULL),
	('linotp.sqlresolver.Limit.portalsql', '500', 'int', NULL),
	('linotp.sqlresolver.Table.portalsql', 'people', 'str', NULL),
	('linotp.sqlresolver.Where.portalsql', 'active = 1', 'str', NULL),
	('linotp.sqlresolver.Map.portalsql', '{"userid": "nr", "username": "login", "phone": "phone", "mobile": "mobile", "email": "mail", "surname": "surname", "givenname": "givenname", "password": "hash"}', 'str', NULL),
	('linotp.sqlresolver.Encoding.portalsql', '', 'str', NULL),
	('linotp.sqlresolver.Password.portalsql', 'b823fa703a77124e187784b059333947:be8584b18ac2623b2cfdf5012c144304aa750841b750243823e13ada1cae1afd', 'encrypted_data', NULL),
	('linotp.useridresolver.group.hauptsitz', 'useridresolver.PasswdIdResolver.IdResolver.personal,useridresolver.SQLIdResolver.IdResolver.portalsql', 'None', 'None'),
	('linotp.DefaultRealm', 'hauptsitz', 'None', 'None'),
	('linotp.SMSProvider.reserve', 'smsprovider.RestSMSProvider.RestSMSProvider', 'None', 'None'),
	('linotp.SMSProvider.reserve.Timeout', '5', 'None', 'None'),
	('linotp.SMSProvider.reserve.Config', 'eb7a2d33cf56a180dddf73ec4d41cf50:477701cb99416f9d40d774b62df10943073f04c80097c59407ce99d3c7d3170d5e66e1fcf59e21b74f4951c805a103827d9921f57f3f1d600788ddf418e181346046573ac86fe7d695cda0d40922642bbcbd42604cabbd468ef03ceb5bee07f174f0906e9a7c5c3a563d0d05e607b36b2647d8c5d32396f0de4906157158b5f5503afb4facc418bd5656c93564241e598f8c14812e4c342528f90e0eebe39d5f2371ad752d17ac62192e8d16e10b40ec1b9a5253f12277b28c16fbdd8381be3ac8d39ae75d54e768200873ce6be5edbf32cf9bc6c3dd07e991140c303afd7c334d9fc7bb5fd141e21b929c6b967683cb0655f08a9e351f90b2854e75990a07def2545e3a5c87da05f8d30eecc40ea262fd34029bf44706a6d76b3461447b976e4bf9e1b9f1642dc1799d27ba580595e58c984015eaa4770592c3717d074189223e9540f4ce81cb7f646e5ee4c249b8f54ab2da26fb617af68cc5473acb0489d59ed74ec1a3c01afa92d6e4860fe121110e96f7c89257ed8b921963306cc57ef4', 'encrypted_data', 'None'),
	('linotp.Policy.enr_pin_encrypt.action', 'otp_pin_encrypt=1', '', 'a policy definition'),
	('linotp.Policy.enr_pin_encrypt.scope', 'enrollment', '', 'a policy definition'),
	('linotp.Policy.enr_pin_encrypt.realm', 'werk', '', 'a policy definition'),
	('linotp.Policy.enr_pin_encrypt.user', '*', '', 'a policy definition'),
	('linotp.Policy.enr_pin_encrypt.time', '', '', 'a policy definition'),
	('linotp.Policy.enr_pin_encrypt.client', '', '', 'a policy definition'),
	('linotp.Policy.enr_pin_encrypt.active', 'True', '', 'a policy definition'),
	('linotp.Policy.sys_root.action', '*', '', 'a policy definition'),
	('linotp.Policy.sys_root.scope', 'system', '', 'a policy definition'),
	('linotp.Policy.sys_root.realm', '*', '', 'a policy definition'),
	('linotp.Policy.sys_root.user', 'admin', '', 'a policy definition'),
	('linotp.Policy.sys_root.time', '', '', 'a policy definition'),
	('linotp.Policy.sys_root.client', '', '', 'a policy definition'),
	('linotp.Policy.sys_root.active', 'True', '', 'a policy definition'),
	('linotp.Policy.sys_read.action', 'read', '', 'a policy definition'),
	('linotp.Policy.sys_read.scope', 'system', '', 'a policy definition'),
	('linotp.Policy.sys_read.realm', '*', '', 'a policy definition'),
	('linotp.Policy.sys_read.user', 'zoltan', '', 'a policy definition'),
	('linotp.Policy.sys_read.time', '', '', 'a policy definition'),
	('linotp.Policy.sys_read.client', '', '', 'a policy definition'),
	('linotp.Policy.sys_read.active', 'True', '', 'a policy definition'),
	('linotp.Policy.adm_root.action', '*', '', 'a policy definition'),
	('linotp.Policy.adm_root.scope', 'admin', '', 'a policy definition'),
	('linotp.Policy.adm_root.realm', '*', '', 'a policy definition'),
	('linotp.Policy.adm_root.user', 'admin', '', 'a policy definition'),
	('linotp.Policy.adm_root.time', '', '', 'a policy definition'),
	('linotp.Policy.adm_root.client', '', '', 'a policy definition'),
	('linotp.Policy.adm_root.active', 'True', '', 'a policy definition'),
	('linotp.Policy.adm_helpdesk.action', 'enable, disable, reset, setOTPPIN, resync, userlist', '', 'a policy definition'),
	('linotp.Policy.adm_helpdesk.scope', 'admin', '', 'a policy definition'),
	('linotp.Policy.adm_helpdesk.realm', 'hauptsitz, werk', '', 'a policy definition'),
	('linotp.Policy.adm_helpdesk.user', 'zoltan, helpdesk', '', 'a policy definition'),
	('linotp.Policy.adm_helpdesk.time', '', '', 'a policy definition'),
	('linotp.Policy.adm_helpdesk.client', '127.0.0.0/8', '', 'a policy definition'),
	('linotp.Policy.adm_helpdesk.active', 'True', '', 'a policy definition'),
	('linotp.Policy.aud_view.action', 'view', '', 'a policy definition'),
	('linotp.Policy.aud_view.scope', 'audit', '', 'a policy definition'),
	('linotp.Policy.aud_view.realm', '*', '', 'a policy definition'),
	('linotp.Policy.aud_view.user', 'admin, zoltan', '', 'a policy definition'),
	('linotp.Policy.aud_view.time', '', '', 'a policy definition'),
	('linotp.Policy.aud_view.client', '', '', 'a policy definition'),
	('linotp.Policy.aud_view.active', 'True', '', 'a policy definition'),
	('linotp.Policy.auth_otppin_kunden.action', 'otppin=1', '', 'a policy definition'),
	('linotp.Policy.auth_otppin_kunden.scope', 'authentication', '', 'a policy definition'),
	('linotp.Policy.auth_otppin_kunden.realm', 'kunden', '', 'a policy definition'),
	('linotp.Policy.auth_otppin_kunden.user', '*', '', 'a policy definition'),
	('linotp.Policy.auth_otppin_kunden.time', '', '', 'a policy definition'),
	('linotp.Policy.auth_otppin_kunden.client', '10.20.0.0/16', '', 'a policy definition'),
	('linotp.Policy.auth_otppin_kunden.active', 'True', '', 'a policy definition'),
	('linotp.Policy.auth_texts.action', 'smstext="Ihr Zugangscode: <otp>", emailtext="Zugangscode <otp> für <serial>", emailsubject="Grüße vom Hauptsitz"', '', 'a policy definition'),
	('linotp.Policy.auth_texts.scope', 'authentication', '', 'a policy definition'),
	('linotp.Policy.auth_texts.realm', 'hauptsitz', '', 'a policy definition'),
	('linotp.Policy.auth_texts.user', '*', '', 'a policy definition'),
	('linotp.Policy.auth_texts.time', '', '', 'a policy definition'),
	('linotp.Policy.auth_texts.client', '', '', 'a policy definition'),
	('linotp.Policy.auth_texts.active', 'True', '', 'a policy definition'),
	('linotp.Policy.auth_radius_fwd.action', 'forward_server=radius://127.0.0.1:29523/?encsecret=04c1c1a2f5c195e4a9c12a0df2217ba3%3Aac73fa6653ad1ef36f464c6fe2c5964c50a988b8d65b6e8aa2a03140676dcffe,  forward_on_no_token', '', 'a policy definition'),
	('linotp.Policy.auth_radius_fwd.scope', 'authentication', '', 'a policy definition'),
	('linotp.Policy.auth_radius_fwd.realm', 'archiv', '', 'a policy definition'),
	('linotp.Policy.auth_radius_fwd.user', '*', '', 'a policy definition'),
	('linotp.Policy.auth_radius_fwd.time', '', '', 'a policy definition'),
	('linotp.Policy.auth_radius_fwd.client', '', '', 'a policy definition'),
	('linotp.Policy.auth_radius_fwd.active', 'False', '', 'a policy definition'),
	('linotp.Policy.authz_types.action', 'tokentype=HMAC TOTP MOTP SPASS OCRA2 YUBIKEY, detail_on_success', '', 'a policy definition'),
	('linotp.Policy.authz_types.scope', 'authorization', '', 'a policy definition'),
	('linotp.Policy.authz_types.realm', 'werk', '', 'a policy definition'),
	('linotp.Policy.authz_types.user', '*', '', 'a policy definition'),
	('linotp.Policy.authz_types.time', '* 0-23 * * 1-7 *', '', 'a policy definition'),
	('linotp.Policy.authz_types.client', '', '', 'a policy definition'),
	('linotp.Policy.authz_types.active', 'True', '', 'a policy definition'),
	('linotp.Policy.enr_limits.action', 'maxtoken=8, tokencount=500, maxtokenHMAC=6, tokenlabel=<u>@<r>, tokenissuer=Hauptsitz', '', 'a policy definition'),
	('linotp.Policy.enr_limits.scope', 'enrollment', '', 'a policy definition'),
	('linotp.Policy.enr_limits.realm', 'hauptsitz', '', 'a policy definition'),
	('linotp.Policy.enr_limits.user', '*', '', 'a policy definition'),
	('linotp.Policy.enr_limits.time', '', '', 'a policy definition'),
	('linotp.Policy.enr_limits.client', '', '', 'a policy definition'),
	('linotp.Policy.enr_limits.active', 'True', '', 'a policy definition'),
	('linotp.Policy.enr_lost.action', 'lostTokenPWLen=12, lostTokenPWContents=Cn, lostTokenValid=5', '', 'a policy definition'),
	('linotp.Policy.enr_lost.scope', 'enrollment', '', 'a policy definition'),
	('linotp.Policy.enr_lost.realm', 'hauptsitz', '', 'a policy definition'),
	('linotp.Policy.enr_lost.user', '*', '', 'a policy definition'),
	('linotp.Policy.enr_lost.time', '', '', 'a policy definition'),
	('linotp.Policy.enr_lost.client', '', '', 'a policy definition'),
	('linotp.Policy.enr_lost.active', 'True', '', 'a policy definition'),
	('linotp.Policy.self_basic.action', 'enrollHMAC, enrollTOTP, setOTPPIN, resync, disable, otp_pin_minlength=6, otp_pin_contents=cn, footer_text=Hilfe: Raum B 12', '', 'a policy definition'),
	('linotp.Policy.self_basic.scope', 'selfservice', '', 'a policy definition'),
	('linotp.Policy.self_basic.realm', '*', '', 'a policy definition'),
	('linotp.Policy.self_basic.user', '*', '', 'a policy definition');
INSERT INTO public."Config" VALUES
	('linotp.Policy.self_basic.time', '', '', 'a policy definition'),
	('linotp.Policy.self_basic.client', '', '', 'a policy definition'),
	('linotp.Policy.self_basic.active', 'True', '', 'a policy definition'),
	('linotp.Policy.mon_all.action', 'config, tokens, license', '', 'a policy definition'),
	('linotp.Policy.mon_all.scope', 'monitoring', '', 'a policy definition'),
	('linotp.Policy.mon_all.realm', '*', '', 'a policy definition'),
	('linotp.Policy.mon_all.user', 'admin', '', 'a policy definition'),
	('linotp.Policy.mon_all.time', '', '', 'a policy definition'),
	('linotp.Policy.mon_all.client', '', '', 'a policy definition'),
	('linotp.Policy.mon_all.active', 'True', '', 'a policy definition'),
	('linotp.Policy.rep_total.action', 'token_total, token_status=active&assigned', '', 'a policy definition'),
	('linotp.Policy.rep_total.scope', 'reporting', '', 'a policy definition'),
	('linotp.Policy.rep_total.realm', 'hauptsitz', '', 'a policy definition'),
	('linotp.Policy.rep_total.user', '*', '', 'a policy definition'),
	('linotp.Policy.rep_total.time', '', '', 'a policy definition'),
	('linotp.Policy.rep_total.client', '', '', 'a policy definition'),
	('linotp.Policy.rep_total.active', 'True', '', 'a policy definition'),
	('linotp.Policy.repacc.action', 'maximum, period, show', '', 'a policy definition'),
	('linotp.Policy.repacc.scope', 'reporting.access', '', 'a policy definition'),
	('linotp.Policy.repacc.realm', '*', '', 'a policy definition'),
	('linotp.Policy.repacc.user', 'admin', '', 'a policy definition'),
	('linotp.Policy.repacc.time', '', '', 'a policy definition'),
	('linotp.Policy.repacc.client', '', '', 'a policy definition'),
	('linotp.Policy.repacc.active', 'True', '', 'a policy definition'),
	('linotp.Policy.tools_all.action', 'migrate_resolver, import_users', '', 'a policy definition'),
	('linotp.Policy.tools_all.scope', 'tools', '', 'a policy definition'),
	('linotp.Policy.tools_all.realm', '*', '', 'a policy definition'),
	('linotp.Policy.tools_all.user', 'admin', '', 'a policy definition'),
	('linotp.Policy.tools_all.time', '', '', 'a policy definition'),
	('linotp.Policy.tools_all.client', '', '', 'a policy definition'),
	('linotp.Policy.tools_all.active', 'True', '', 'a policy definition'),
	('linotp.Policy.gettok.action', 'max_count_hotp=3, max_count_totp=3', '', 'a policy definition'),
	('linotp.Policy.gettok.scope', 'gettoken', '', 'a policy definition'),
	('linotp.Policy.gettok.realm', 'hauptsitz', '', 'a policy definition'),
	('linotp.Policy.gettok.user', '*', '', 'a policy definition'),
	('linotp.Policy.gettok.time', '', '', 'a policy definition'),
	('linotp.Policy.gettok.client', '', '', 'a policy definition'),
	('linotp.Policy.gettok.active', 'True', '', 'a policy definition'),
	('linotp.Policy.notify.action', 'autoenrollment=email::postamt', '', 'a policy definition'),
	('linotp.Policy.notify.scope', 'notification', '', 'a policy definition'),
	('linotp.Policy.notify.realm', 'kunden', '', 'a policy definition'),
	('linotp.Policy.notify.user', '*', '', 'a policy definition'),
	('linotp.Policy.notify.time', '', '', 'a policy definition'),
	('linotp.Policy.notify.client', '', '', 'a policy definition'),
	('linotp.Policy.notify.active', 'True', '', 'a policy definition'),
	('linotp.Policy.auth_qr_push.action', 'qrtoken_pairing_callback_url=https://otp.example/pair, qrtoken_challenge_callback_url=https://otp.example/answer', '', 'a policy definition'),
	('linotp.Policy.auth_qr_push.scope', 'authentication', '', 'a policy definition'),
	('linotp.Policy.auth_qr_push.realm', 'kunden', '', 'a policy definition'),
	('linotp.Policy.auth_qr_push.user', '*', '', 'a policy definition'),
	('linotp.Policy.auth_qr_push.time', '', '', 'a policy definition'),
	('linotp.Policy.auth_qr_push.client', '', '', 'a policy definition'),
	('linotp.Policy.auth_qr_push.active', 'True', '', 'a policy definition'),
	('linotp.Policy.enr_fido2.action', 'fido2_rp_id=otp.example, fido2_rp_name=Beispiel', '', 'a policy definition'),
	('linotp.Policy.enr_fido2.scope', 'enrollment', '', 'a policy definition'),
	('linotp.Policy.enr_fido2.realm', 'kunden', '', 'a policy definition'),
	('linotp.Policy.enr_fido2.user', '*', '', 'a policy definition'),
	('linotp.Policy.enr_fido2.time', '', '', 'a policy definition'),
	('linotp.Policy.enr_fido2.client', '', '', 'a policy definition'),
	('linotp.Policy.enr_fido2.active', 'True', '', 'a policy definition'),
	('linotp.Policy.long_text.action', 'emailtext="Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Seh', 'C', '0:1'),
	('linotp.Policy.long_text.action__[1:1]', 'r geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, Sehr geehrte Gäste, <otp>"', '', 'a policy definition'),
	('linotp.Policy.long_text.scope', 'authentication', '', 'a policy definition'),
	('linotp.Policy.long_text.realm', 'archiv', '', 'a policy definition'),
	('linotp.Policy.long_text.user', '*', '', 'a policy definition'),
	('linotp.Policy.long_text.time', '', '', 'a policy definition'),
	('linotp.Policy.long_text.client', '', '', 'a policy definition'),
	('linotp.Policy.long_text.active', 'False', '', 'a policy definition'),
	('linotp.token.last_access', 'True', 'None', 'None');


--
-- Data for Name: REPORTING; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: Realm; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public."Realm" VALUES
	(1, 'linotp_admins', false, ''),
	(2, 'werk', false, ''),
	(3, 'kunden', false, ''),
	(4, 'archiv', false, ''),
	(5, 'hauptsitz', false, '');


--
-- Data for Name: Token; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public."Token" VALUES
	(1, 'Schlüsselanhänger Jürgen', 'OATH0001', 'HMAC', '{
"hashlib": "sha1"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1001', '9bdb7ded1a2fc35f041434ec846cd977', 6, 'adb4cc34183094c2d9068b3a5bfb7b49b97e186b8a2e3f24157b4d9b2d18ba0e', '21ddbc910fd43ec88aebedfec8dd703658779fdab5e52033afe046fe9cb46c1ba6e4817df1c3e9dfe974ec4ed92a45898bf65ad2260adfb7823edbc6a8237fba9aa14543cb6e43f52e1d769ebf9ff28c7c3552a1c4649b7a7b077bd9c4e144a8', '3e9934434524ff369d8ffcceba031d9e', 10, true, 0, 4, 10, 1000, '2026-12-18 15:47:57', '2026-12-18 15:48:36', '2026-12-18 15:48:36'),
	(2, '', 'OATH0002', 'HMAC', '{
"hashlib": "sha256"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1002', '8a37cb98bfd5e0e5faf46adfc8725d7d', 8, '5a8161b3f42c4d71159ed82aa8809d575a299db2eaac9f1498b442ea9da31166', 'c652d9b56d49be1df5daf9f3f9952e6c195c1396eb544eaf2c239c1efc5b9130917e451c9319ed1003560b4db306c9b657cac41ab3506c0aea4a6c07b21dfe7f12759bf379711eb5f1f3f019a66463233756914a5b1bfd7f07ce9992bb23d492318a409117fa625382295fc0957e6ea3cb10175f2dd9e7a6f9ada6b20039123c50634408cf55a9a624b04abe76e50b3b', 'd7a91b9bfec407d397dd77099b4d3dcd', 10, true, 0, 8, 10, 1000, '2026-12-18 15:47:57', NULL, '2026-12-18 15:48:34'),
	(3, '', 'OATH0003', 'HMAC', '{
"hashlib": "sha512"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1003', '', 6, '', '0b39de04136728b24fe031af8adac19574b50dc543a93a4dfe914262f953ab71c3887e950afe591b4ab2c691be692738bc1604b304fbb47f65b97e8ee63059020447eda74d1955447ce6f69766e523a69f09679452bac9ac70c2c43818ed00f6ca75d21c3cfc6462fe5a2bdcc5fd16631104c50587b57e94111ad9874980994e1bf47dd77810de33d5ae1e8dede10874232bb22c847bb09ab30f30a8f9322770d379837051192816484a16b2becdc1b789e4ec7b59ae497ac1d980729a01d5507df362bd0369b46b0858986b335eb1061b6c717964ae316f3101c061bfb62bd95cad70fc4af674f00538f37c8642fdaefea621c041e04c4d3d807ea559e44906f763b089b685a553b6934a045456207d', '3e4e002a2c5ca5d345e971a4ecbd9d61', 10, true, 1, 1, 10, 1000, '2026-12-18 15:47:58', NULL, '2026-12-18 15:48:35'),
	(4, '', 'OATH0004', 'HMAC', '{
"hashlib": "sha1"
}', '', '', '', '', '', '', 6, '', 'f32fcefe9fe17224ab1432c1d94983c9e7c5c20d97429269d4182a582d7cd3aff79e4ab38e9ddb8d0f2a35adcd64c706562f75022f499b3b20df0bf54cab0e8663a8f96d0ffca4efe62acbb985e37f45b741952afe408f2894907d0804c66eab', '65126823646788783a29d24ef80a4da2', 10, true, 0, 0, 10, 1000, '2026-12-18 15:47:58', NULL, NULL),
	(5, 'Lager, ohne Realm', 'OATH0005', 'HMAC', '{
"hashlib": "sha1"
}', '', '', '', '', '', '', 6, '', '1097f889aeb512c7167d8150a09c7be90ea1f6c631217a75d0b79819f367a76e364331a709155a9c3e05d15892425d8a12bbe14b106eb26ef47284763db59001e1849a9194ea3750611ebb472738e0d5713156742c19738f4416d49e4d9142ec', '55de3c07afbc106b1ae398f078e322d7', 10, true, 0, 0, 10, 1000, '2026-12-18 15:47:58', NULL, NULL),
	(6, '', 'OATH0006', 'HMAC', '{
"hashlib": "sha1"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1004', 'a6b87038feb113f8332adb8fbe81d094', 6, '4bd2609a875f5f01924b40d96b1c947b579b6eca7fb7bea125e120f52fc9063f', '7214345647513b9c9fd8af6f763580553ea8332010da8ffb052559b6c3b26a07cae91fc6287051f4982da9f0a0fa868babd74cf2e835e342ef47c902394b337bfe424d396e4c3ab1a560f4f067dd88888ed80d73d566cccf13ac499c2dfb4b7c', 'b6fd8f450f2174c36f21aaf9229ab64a', 10, false, 0, 1, 10, 1000, '2026-12-18 15:47:58', NULL, NULL),
	(7, '', 'OATH0007', 'HMAC', '{
"hashlib": "sha1",
"count_auth": 10
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1006', 'ff8bb1cff1054beb94309eb3839c0c4e', 6, '58af4ddc3fd8fdbb00f0dea4c8ced3d34d5e4416fc30fde6c5ceaf0a15e462dd', '0be7912b19fd58652439dfc2eea8260c680c8ea46398ea528e7ee707bd2e46fcabb988f6dcb7617e0214d76d2af29d033006841f276e0a90b4f1cecef6e4defc2ee07708c19f5652665ebd514265e5ef7d25c6c7d3452c79c58929f4075aa926', '889e61cfb598e00a4ee104b81d947422', 10, true, 11, 1, 10, 1000, '2026-12-18 15:47:58', NULL, NULL),
	(8, '', 'OATH0008', 'HMAC', '{
"hashlib": "sha1"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1004', 'd8b8c052fa98205d6d5e0d94652a41c4', 6, '1688cfb13ac9f343d1c2f222fb46ecd61316521975b1e2586a1ba80643cc9271', '5614e75c85f72bb009cd93b09ffb517b9300a40ed8b788409453717329145c7a6075dbf1e5238494cafe7fbde9fa9aa79ac97e9fe01036946d8c847e064f2f23620d467eb3570de81f9d7bf85c07302b66e7d543f2f79ec0211cf18f5c59ab04', 'ee664473e33e52eed7547f08c0ffb416', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:00', NULL, NULL),
	(9, '', 'OATH0010', 'HMAC', '{
"hashlib": "sha1"
}', '', '', 'SQLIdResolver.IdResolver.portalsql', 'useridresolver.SQLIdResolver.IdResolver.portalsql', '501', '26389362aa561161c4a569e938c6ed25', 6, '4068435744298fd24e6d66a1085b70be272c70647c4bfe823ef82ce4f593122a', '3059a895246c5a475135a467c9df4e82c8e570286306be6396ae72980b50fdd31c073ed6496254d0bc67c14f4a3da98a5bd8e02e3576a6aa7c29e04d5dff566b759d741ce4ba1c0b352b40331244b1a5d2d86b70ff22399d7159f13cc8e02aff', '668bca75b41757380dfdf4e76fb73834', 10, true, 0, 1, 10, 1000, '2026-12-18 15:48:01', NULL, NULL),
	(10, '', 'OATH0011', 'HMAC', '{
"hashlib": "sha1",
"otp1c": 200,
"dueDate": 1797609122,
"count_auth": 1
}', '', '', 'SQLIdResolver.IdResolver.portalsql', 'useridresolver.SQLIdResolver.IdResolver.portalsql', '502', '05a9b3d06aaa39890f2f369071e0a927', 6, '526f7487038657306e683717626791919df20a3923be0f423f1a8203835ab22b', 'cbe8ba723a7545052642e4f58aa4ff50163e5c052e28f0ad42d91dcf01d279c0f3118169432178dff9eb30ca9b6685b4e17f46e095f2f0b19594420776fbefb75d3618d1607f4d7bc413ae5cdf75102025928cfbf3b2895f07ce2f40e37c4796', '644bf5b555a0cf6cd00da82c4a9b0c21', 10, true, 1, 0, 10, 1000, '2026-12-18 15:48:01', NULL, NULL),
	(11, '', 'OATH0012', 'HMAC', '{
"hashlib": "sha1",
"count_auth": 1
}', '', '', 'SQLIdResolver.IdResolver.portalsql', 'useridresolver.SQLIdResolver.IdResolver.portalsql', '503', 'b04bb1b9910cef2bf6a5f7443f2f5623', 6, 'f87588c243e233c19d4a387c7de34f7eb1cb107dc5b9ba80985d546b2f5ef893', '75c609eadbb3a825ae7c899e39053dd849496be4278bc903a4ee1656c3cf0579b3457a5a36f8e3c86a21350356e343c91f9daa35f0e17caffd1634c1a05d2ec049feae4e38524715ef2c55bb6700acc17c881bef80a0d202c654a186b399bf52', 'ff00cdb7f6da6c458ac32ae56fc122e6', 20, true, 0, 302, 25, 2000, '2026-12-18 15:48:02', NULL, NULL),
	(12, '', 'OATH0013', 'HMAC', '{
"hashlib": "sha1"
}', '', '', 'SQLIdResolver.IdResolver.portalsql', 'useridresolver.SQLIdResolver.IdResolver.portalsql', '504', '7c707a277aa590e48ef15ec5d0499bea', 6, '6e927047b7159ee84dd8dc7781a5a2d59b1cc6ed9313910af7cf103095e882c4', '1ac7d699cd248b3fd48451f1222cd9092b4155437185171921018017da9b6bc9aa0e2e3a8baffa6f6df14b5737665ffe911ee205fea45ac6c5a56b55813f4cc4725a64e9a3a9f43e4a5c5ff601a4fda085a84f895b2fb669b40e87267094ad50', '63e1b12ec6f4244caeccbc97a4776f47', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:03', NULL, NULL),
	(13, '', 'TOTP0001', 'TOTP', '{
"hashlib": "sha1",
"timeWindow": "300",
"timeShift": 0.0,
"timeStep": "30"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1001', '1e55da2ebee58d2b807f90df80a610ba', 6, '79e73919b1404e7e6bd3ed8f8d0975344dfba068b25e162c5f34c03f7be096c1', '7f68393ba826513c5f52e4bea09ff67ef9e3b1da76170ecf67642dc08fee65768045fd4e35e1a44c0aabe5bb36c6d8ae4f8ecae9be773145a2dcf268d7e1487aaf5610d595b0a80fcef7a4bf3526621638cf163cab09a5a22e9a7e2f91bef146', 'd9414558914ab0bbc0b3576264cd7355', 10, true, 0, 59920297, 10, 1000, '2026-12-18 15:48:04', NULL, '2026-12-18 15:48:36'),
	(14, '', 'TOTP0002', 'TOTP', '{
"hashlib": "sha256",
"timeWindow": "300",
"timeShift": 0.0,
"timeStep": "60"
}', '', '', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000100', '4724d81b0ae7961078f82c5cf5a670fb', 8, 'ac98a92dd33898862a1cb983ae0c6563c979b6396912b9c683fd3b62bd509669', 'e40c592df3daa7a9474ea23760dc90ba79bb2045a5a8beaafc4783381391f72c87de8337a44a43c16cfb4487930283b827817d3d51dd2442758b68cf53d348fe8cfff58b4e9e01dfc9cab519b998b6addc9e852548e3bf1503f6cc6f598c4cb61162a5f5904cf47f7bd7d38066110a949ae3e83608bc9c8010d4ef7b4d41e543313e96d7dae864052ce74749ec3c3691', '29bf84688ca09287c8cc8b457398ffec', 10, true, 0, 29960149, 10, 1000, '2026-12-18 15:48:04', NULL, NULL),
	(15, '', 'TOTP0003', 'TOTP', '{
"hashlib": "sha512",
"timeWindow": "300",
"timeShift": 0.0,
"timeStep": "30"
}', '', '', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000101', '', 6, '', '5697ff928320e4791cffce845ebd54490e171c32ccff1ed76c31abee2e65618ab2834467af5b2fd0f52857e6edd8377a9c855a5724e73e94985ad1252f42e2ee8541560d4fafcae4c9b92cc66eeacdf450861b966fcc6a65bcb0a274215ac5dd2b0d38d213971d7a09b050a755b3a25446373c69c74b81b70aa46bb01018bb24d2104534d850cd4f990eb062af911acf313703acda0da76c53d35a43864b9ce0c7d48ffba81cb9d4bdb698fa16858b6b43c31978901162e5e449ba9cea1ea697324eae9629416dd5a52cc32c4c09c6565c8e7f75fa58f57cafa2660cb1dcbaf3858bdb5b7e12cc25e039956660176f8ce3b5098940eb090ba25c9daccfd5c60b1ce7999a49635808cdf89cd93b3accd2', '5820b850eed2502afb6293d6ae15af4d', 10, true, 0, 59920297, 10, 1000, '2026-12-18 15:48:04', NULL, NULL),
	(16, '', 'TOTP0004', 'TOTP', '{
"hashlib": "sha1",
"timeWindow": "300",
"timeShift": 400.32353043556213,
"timeStep": "30"
}', '', '', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000102', '5c6dcb06b87f73662d04677b455aabbd', 6, '884a6e661d84f71bfa6040b6b2bc36e032925085a419e3f930f7f7820ecb0791', 'ea239a076364d0ea106ee68d29e4c1b02800b20c1ff70de85494c81e0f3acbdaa275d731387ec4f45fd7bb3941cdadc79c2b93e36f4dfe581eb22fddb854032aefd7abe83d273f7a11904b6582b65e4d74b1d16aae2b95c6298b2ee522169b0c', '51eacb3a7d06713415067f6dc0737ae7', 10, true, 0, 59920310, 10, 1000, '2026-12-18 15:48:04', NULL, '2026-12-18 15:48:35'),
	(17, '', 'OATH0009', 'HMAC', '{
"hashlib": "sha1"
}', '', '', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000102', '9434cf9e323fddbdea35ed33b7f04d03', 6, '@@39343334636639653332336664646264656133356564333362376630346430333a37373933396539336533393139666463653962646563636133646364303031366564396439653833633163336336313231613931666461383233656636343738', '09d5559524078a5893bb19022dd56f21d43a80e79c0bdd2c7cb106c7cf724bb70188de954d490dad25bcab42a9665397b0f6bd21c96bb0fd8a01e7253068e125bad3733d43ba2487a7bb01b31be00aa1001f3b811ae21204e7aeefb316471cdf', 'aad6c05914ea84090ebed3556adb497a', 10, true, 0, 2, 10, 1000, '2026-12-18 15:48:04', '2026-12-18 15:48:35', '2026-12-18 15:48:35'),
	(18, '', 'LSMO0001', 'mOTP', '{
"hashlib": "sha1"
}', '95dfd1ebc7e5dba15d790b30dc8e9fcd', '83edbef9fcf3d2cb542ce05cc413c964', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000102', '20dd4b7f5d1cbd70e3104f46f10945f9', 6, '@@32306464346237663564316362643730653331303466343666313039343566393a3363613265333832626337336233386664323962333033333338333664373435', '56f0e3eae0f3e8d77df9dd9872e549e7ba03c96fe1ea4ab30fd520b18ba45234e237c6ff03d43c9453e039c02784080c', '59ebb8db58480387482fcb8fd50375ce', 10, true, 0, 179760888, 10, 1000, '2026-12-18 15:48:04', NULL, '2026-12-18 15:48:35'),
	(19, '', 'LSMO0002', 'mOTP', '{
"hashlib": "sha1"
}', '6ee1609f32f41c52120bfd160fe02714', '3a12e4536a2e4098baec08a6102606ac', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1003', '', 6, '', '643a2ee7285939fff781bc1ce943d4ec598afe8197e0c8f551208ca199f286a4862f5ad1057a635dad439d2df1dee2ff', '3a32a66340dc6a96b72a217867756d71', 10, true, 1, 0, 10, 1000, '2026-12-18 15:48:04', NULL, '2026-12-18 15:48:35'),
	(20, '', 'KIPW0001', 'pw', '', '', '', 'SQLIdResolver.IdResolver.kundenimport', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', 'K1', 'fd6d2f9290239cb024127f48ea7c274b', 13, '5bd6be9cb30208957ab288bfd9bbe2eae52552694650b9300ef7f2dabb24e9b3', '243624726f756e64733d36353630303024505a4354646976564e466b64656269722457646a6557557a532f4d544968716a49744e5a676147305a6867786a674237614b48644d674435416f4b5749325971347531456c456d313561345a616f2e336976533976353337664533774366657275566d46537a31', '3a313a', 10, true, 0, 1, 10, 1000, '2026-12-18 15:48:05', NULL, NULL),
	(21, '', 'KIPW0002', 'pw', '{
"count_auth_success_max": 1
}', '', '', 'SQLIdResolver.IdResolver.kundenimport', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', 'K2', '', 10, '', '243624726f756e64733d363536303030244f7253674655514e4a38755534544a32244d6c47366b575571686f314e336948493761614c6f7a4353342f426f624269597a6a524d61653151416770645166326a4c664f59554f6a502e4b6e31784b526b665a7472393371416d766d667a6a306b453266646a2e', '3a313a', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:06', NULL, NULL),
	(22, '', 'LSSP0001', 'spass', '', '', '', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000101', '5705191977b4a86d313d7d739368dd36', 6, '8c7bdc9127659a9b745105e5245b48f0ee9cfcb3d373d4e38741b21b1c7847c0', 'ccfb063fefcbbd2243335dcaaceb2d8302c12cf9333d1b75c91941873470906ef0adaa63fc18a66478c8a0ee677b53430e5e30be58aa08ff81a600caae4ed0b2f97fe02459c9c822d2f8049102d7c8012c81d62e03236742048ff15ff4d11d5e', '95b72b75decf312ce844de7724db6218', 10, true, 0, 1, 10, 1000, '2026-12-18 15:48:06', NULL, NULL),
	(23, '', 'DOTP0001', 'DPW', '', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1003', '903d2ae751daa5281c9053afddbc7115', 6, 'f7941b37573cc45fa17d304192cc227e9c1a7c4836229329479e6937f3d92c3c', '7c0ee940ad7da561727515f24d096959f90dc1811cc6510278b30367d9800fa4d9373fab0d15296b2c3451e6f3f40ec0f14f4e48e36d8d1641ef188e73d6ac236e3010bfdcadfbc0cc69601bf623eb67', '2927febbeac8b6756199bb611aa2fdad', 10, true, 1, 2, 10, 1000, '2026-12-18 15:48:07', NULL, '2026-12-18 15:48:35'),
	(24, '', 'UBAM01234567_1', 'yubikey', '{
"public_uid": "ecebeeejedecebeg",
"yubikey.tokenid": "8792ebfe26cc"
}', '', '', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000100', '8b225715e97d1fff26b365b57341f6cd', 48, 'ff5d9cb43e82ddc9c4bfe45010772a282b5016fdd057ec336d2f1a51bfe43be5', 'd0108c5952e0b01b264c28daa284a650da616a1334768e328cd0ec5e47cea6536f4bcb56ceda5b268fc63c942b7924525b53d2dd578cb7abb68c3bde6cd0f09720c1d73926b4cc5ecc1b0289668aaf9f', '4b247499634c1e604bf4b1fb385b1b82', 10, true, 0, 513, 10, 1000, '2026-12-18 15:48:07', NULL, NULL),
	(25, '', 'UBCM0001', 'yubico', '{
"yubico.tokenid": "vvincredible"
}', '', '', 'SQLIdResolver.IdResolver.kundenimport', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', 'K1', 'f5075fefddb1a3a7af5f662e5a4cc90f', 44, '425c94db2418a74cab3f71172e1eeeeb4c3cc2301e1fb9877d31cfcafc270185', '', '', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:08', NULL, NULL),
	(26, '', 'LSSM0001', 'sms', '{
"phone": "+49 170 0000102",
"hashlib": "sha1",
"until": 1797609188
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1002', '00d30c1f54d754bfa2b710742ab189a2', 6, '6f63de94bc9955d502b2d6b2b534fe03822664fd3be0dff01e3c06d54091331e', '8f584026ec7c4dfef8d56a953df66f971adc17990ca1d882120b256d5565b9b7d902f0bf9775bdff7064ded8f558f0ad19211afb3f4e6b14fdc34672d3c0a4f53b3aa5e4a3c676faed4ce6c9e7cff75d82c242e84026b28f2adbeeefe422e937', 'e1cfdc111d188f91ef6052344b3736ff', 10, true, 0, 2, 10, 1000, '2026-12-18 15:48:08', NULL, '2026-12-18 15:48:34'),
	(27, '', 'LSEM0001', 'email', '{
"email_address": "marta.kowalczyk@hauptsitz.example",
"hashlib": "sha1"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1004', '60f9d35e827d515b009c8f6b7516d480', 6, 'fae5479a8d5f9ce36ddb7a76e207d513fc7ef5856775971b7dc5ad213a1e33ea', '756f40c171444f7b69fbefbd88651d4abbf17701f95eb5bea26b60f60217827b806d5a1bccf1be7ecb0c0df141b1c884328536ec28f15681d919ffa1b04ccdadf6a9b1a4e2d3a0f8893ce0f29a23ec207a9e38fd2ba97f2468abf02c73049bda', '85618e69ea6439f0ddd005039ea041ae', 10, true, 0, 2, 10, 1000, '2026-12-18 15:48:08', NULL, NULL),
	(28, '', 'KIVO0001', 'voice', '{
"phone": "+49 170 0000502",
"hashlib": "sha256"
}', '', '', 'SQLIdResolver.IdResolver.portalsql', 'useridresolver.SQLIdResolver.IdResolver.portalsql', '502', '4f003ea59f75341bd0c52613fa7a93ba', 6, '13131080511949208d2c78af967a6b6f072b482b83a9e3a5e4580c7d84643ffd', '32f5e751ac3795fa883c6e7ff8a5bb957aebbd9055bbfe0c7de833aa5b32092a3eaaae8279ad2087261be6b238855f95aafaca8f8a7108ed813c37118352b9b73dbc929eaf37987d88f3f2688aedd1b5ace94e808f0adafb33400a821626d5cd', '5cbbda37a5c15cdd283d063ffa8c1438', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:09', NULL, NULL),
	(29, '', 'LSRE0001', 'remote', '{
"remote.server": "http://127.0.0.1:29522",
"remote.serial": "ALT0007",
"remote.user": null,
"remote.local_checkpin": "1",
"remote.realm": null,
"remote.resConf": null
}', '', '', 'SQLIdResolver.IdResolver.kundenimport', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', 'K1', 'e6d0004e7db6edbb06914b1d06eb94f9', 6, '8300fde4da07a011a4344338c468d790712d6a93cdc271c4271796ee0a89c9d6', '1fd5bedff1ccd0aaf1d8ba703e1ed37f', 'e6aeea93c5ceaa7b575394f9ac6d5ff8', 10, true, 0, 1, 10, 1000, '2026-12-18 15:48:09', NULL, NULL),
	(30, '', 'LSRA0001', 'radius', '{
"radius.server": "127.0.0.1:29523",
"radius.local_checkpin": "0",
"radius.user": "francois"
}', '', '', 'SQLIdResolver.IdResolver.kundenimport', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', 'K2', '', 6, '', '4d2b90a4f0879b761e2ec2c53a8fe0a4ecec90fd58ade0b059c5713522d3daf4f76b6aeb23ba0933de309375129c3e13fa1f7f52a2e79b7aaca1d5bd913c688e', '1466970bef88f9aaa80927d3e42c8a49', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:09', NULL, NULL),
	(31, '', 'LSO20001', 'ocra2', '{
"ocrasuite": "OCRA-1:HOTP-SHA256-8:C-QN08"
}', '', '', 'LDAPIdResolver.IdResolver.werkldap', 'useridresolver.LDAPIdResolver.IdResolver.werkldap', '6a000000-0000-4000-8000-000000000101', '90df13fb85f7e81df3aa9f5cabef4018', 8, '5c4701290b87190c36fe7fd69f8616f595ab756d155b9d1a6e4ab249095c5be2', '9a8f1db05d302ba02fd0dea7b932839ef61f8d204e4eab43ab9ffdc2e1deec1351cdf51d64db696b592d50518d14baaca11b9ce33ac2b20fc645822afb02c8a1626439bc29881089092e0df4762be355708d50d3a610b0867a8043666b67049d390113e4996cae1d63cfa379f33aa9bc06b4c55346084f3fcf9d8f437e58b868f782c01e55695b597060b022f96d56ed', 'f919cefda77a42b189d4b822a454a486', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:09', NULL, NULL),
	(32, '', 'LSO20002', 'ocra2', '{
"ocrasuite": "OCRA-1:HOTP-SHA256-6:QN08-PSHA1"
}', '0446c75c2e871f82c91f4232efa6c81c', '6a031d0d1f2080b9b3aa54e2baf55dc5', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1003', '5753fe88d9681a158f8ed36b0cb814fa', 6, 'dc6cf53eeb9324f47f196ef68de7290bf31b4e4f9f151abf7adb0c2e08495363', '6bba11083a6866a6beb4bfd96e4a1a55b8b48c261dde2d13c12ff8309b8e22e5c0d1096ebefbbf4479da1b3d324c07564f39e7a8769341d189222db7669fcc2aa4c2e8e48c8723abf3a9a3e51f8e4b79b29d0420c6500b8b86f19e3e7e27e982e5a0caae84f56a2974cb60f863f75f9d1b84f841947ca9b34618e4ba2e56b162d80fe6069ffdfb25ac256122913a20fd', '8c3e49e83892d055fa5e25cd2f0afb8c', 10, true, 1, 0, 10, 1000, '2026-12-18 15:48:10', NULL, '2026-12-18 15:48:35'),
	(33, '', 'LSFW0001', 'forward', '{
"forward.serial": "OATH0001"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1004', '09fceb0dfc5e013c963c991d6a288ee4', 6, '475e1d732ff3f3e6e479561eaea1afc6f86f6c383826c51db14099b081bb6b3d', '', '', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:10', NULL, NULL),
	(34, '', 'OATH0020', 'HMAC', '{
"hashlib": "sha1",
"count_auth_max": 50,
"count_auth_success_max": 5,
"count_auth_success": 1,
"count_auth": 1
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1001', '0266130f86fcc112bf28e24f970ed65f', 6, '87a327ac5631a9ffceac1513fe86c42ee00f0daff2b71cf3bf7ab19f230d319f', 'd0a3bb3fe07acac6b1c5b4c719a5b4bd6de33a64859970e7956051d1949b1dbe4ce9cdc2a43f83301ed613c1d1ebe9c900c1b91edce17c07470d60ad792f55fb90717fe99018b7771627500639ff09502112c53d0009ed8e4e842fbc9d617165', '196569a410e96431f280ac04ad951e89', 10, true, 0, 2, 10, 1000, '2026-12-18 15:48:10', '2026-12-18 15:48:34', '2026-12-18 15:48:36'),
	(35, '', 'OATH0021', 'HMAC', '{
"hashlib": "sha1",
"validity_period_start": "17/12/26 15:48",
"validity_period_end": "01/01/30 00:00"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1002', '64b9a1b6f7e4e833d67413e3dacb86a8', 6, 'a4b98b966a5aa85ba3b07fd326af562ec8f53bb4b6ff8df257d36b1a631516b9', '1b7f041531f82d2427152a5674e6bff9137206de318f2c03fa0bc4eae88ff4936e043c6923c3d8d43fc3760356f5734bf4930921075dab93d322a00ac4b796173d38481ad5fc46c851f369df53e1d712d1ebf07dd70719573801d012200a57b7', '360e7b43810c72c79e0891b072ca2c2a', 10, true, 0, 1, 10, 1000, '2026-12-18 15:48:10', '2026-12-18 15:48:34', '2026-12-18 15:48:34'),
	(36, '', 'OATH0022', 'HMAC', '{
"hashlib": "sha1",
"validity_period_end": "01/01/24 00:00"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1003', '3ca3c83d117b3505936e4435b5f403b8', 6, '3e0c8d65a9fb3020636f1b512321374894c6ae6081f4b142c5ef5389b30be258', 'bfa349f41a3c1dcdb6ee925833bbb05a69a2929d12e0f92e4f289aa6b67f6c429fe7da882943eb7ff3c2553e7791682ffa7616d6c87ce1762a361cb98e31b426fd9aa19a61fa958d8202b01478547e4690ba8b38d6203d7175ea9c8386d772e2', 'e6e06f097dd98265e8da6597850e74c8', 10, true, 1, 0, 10, 1000, '2026-12-18 15:48:11', NULL, NULL),
	(37, '', 'OATH0023', 'HMAC', '{
"hashlib": "sha1"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1004', '90c7a22b2c333493ea3fe2835fb7e580', 6, 'd4cb03c438b12cdec79414c45fa606e8e1f530570e06a537850693099556baa0', '127395518c039176bfb77e4f2167e4138ae6890b6059a7873c45ee46d44f07a9bd853fd63e6fac70b0525253b20cec117caf047c4bb290e27f3d18a32b8cbbbd7d5b7d93826aee7355d6a3c5d8627491cafe0ea9b06740b5b892886c72996634', 'd296986eafba3aaa05d45f240d062b28', 10, false, 0, 0, 10, 1000, '2026-12-18 15:48:12', NULL, NULL),
	(38, 'temporary replacement for OATH0023', 'lostOATH0023', 'pw', '{
"validity_period_end": "28/12/26 23:59"
}', '', '', '/srv/users.passwd', 'useridresolver.PasswdIdResolver.IdResolver.personal', '1004', '90c7a22b2c333493ea3fe2835fb7e580', 10, 'd4cb03c438b12cdec79414c45fa606e8e1f530570e06a537850693099556baa0', '243624726f756e64733d36353630303024796f74774e37572f643430314b7756562462306e774c4b53764a463135616d4d2e4e484359737531762e6d6f465a682f6879564b4541422e4e364a5352336437706e5078507567443454412f72503949362f4b596170494832306c59313352695a734c4a6b522f', '3a313a', 10, true, 0, 0, 10, 1000, '2026-12-18 15:48:12', NULL, NULL),
	(39, '', 'QR0001', 'qr', '{
"partition": 0,
"state": "pairing_url_sent"
}', '', '', 'SQLIdResolver.IdResolver.kundenimport', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', 'K1', 'ad4ea5f8980c8515b43ac8e872f3d887', 8, '4366c740e5461445f320fd85540b53eda7417a0de911c325095feb98f83939cb', '', '', 10, false, 0, 0, 10, 1000, '2026-12-18 15:48:21', NULL, NULL),
	(40, '', 'FIDO0001', 'fido2', '{
"rp_id": "otp.example",
"rp_name": "Beispiel",
"phase": "registration",
"attestation_conveyance": "direct",
"resident_key_requirement": "preferred",
"registration_challenge": "{\"challenge\": \"MFcBHwN80x8EY0rQszo24A4NRKG6eZn6DqRrLq1cBzg\", \"user_verification\": \"preferred\"}"
}', '', '', 'SQLIdResolver.IdResolver.kundenimport', 'useridresolver.SQLIdResolver.IdResolver.kundenimport', 'K1', '862ab9ed5da0881eb867253959809a4f', 32, '4951ec75622ece312c9088d9cbc47035e3711de2a6d356dc56a6199c7818417b', '', '', 10, false, 0, 0, 0, 0, '2026-12-18 15:48:21', NULL, NULL);


--
-- Data for Name: TokenRealm; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public."TokenRealm" VALUES
	(1, 1, 5),
	(2, 2, 5),
	(3, 3, 5),
	(4, 4, 5),
	(5, 6, 5),
	(6, 7, 5),
	(7, 8, 5),
	(8, 8, 2),
	(9, 8, 4),
	(10, 9, 5),
	(11, 10, 5),
	(12, 11, 5),
	(13, 12, 5),
	(14, 13, 5),
	(15, 14, 2),
	(16, 15, 2),
	(17, 16, 2),
	(18, 17, 2),
	(19, 18, 2),
	(20, 19, 5),
	(21, 20, 3),
	(22, 21, 3),
	(23, 22, 2),
	(24, 23, 5),
	(25, 24, 2),
	(26, 25, 3),
	(27, 26, 5),
	(28, 27, 5),
	(29, 28, 5),
	(30, 29, 3),
	(31, 30, 3),
	(32, 31, 2),
	(33, 32, 5),
	(34, 33, 5),
	(35, 34, 5),
	(36, 35, 5),
	(37, 36, 5),
	(38, 37, 5),
	(39, 38, 5),
	(40, 39, 3),
	(41, 40, 3);


--
-- Data for Name: audit; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: challenges; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.challenges VALUES
	(1, '79661005398669030', '', '', '\x7b2276616c69645f756e74696c223a2022323032362d31322d31382031353a35333a30382e353733353436227d', '', '', '\x736d73207375626d6974746564', '{"status": "closed", "mac": "2d382ea32315b08c76657e7531a62a476ae536bd0726f1460dbdf7a9732c98c5"}', 'LSSM0001', '2026-12-18 15:48:08', 1, true, true),
	(2, '52574083940977955', '', '', '\x7b22636f756e7465725f76616c7565223a202231227d', '', '', '\x652d6d61696c2073656e74207375636365737366756c6c79', '{"status": "closed", "mac": "4d160617f56e358e54a841b9b1ba59a61f86a755ab35a45c72d45a0589a5c6c5"}', 'LSEM0001', '2026-12-18 15:48:09', 1, true, true);


--
-- Data for Name: imported_user; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.imported_user VALUES
	('LinOTP_local_admins', 'admin', 'admin', '', '', '', '', '', '$6$rounds=656000$OXUvEvNm5ipn0ZNB$fGJiKSG.nBo4RmrVPCjmV5eS6uOK0CifI/YcqMrXSi4ftk0eYa/1Om2r7sOCk4p7emP/ySn.pc.eOA8Izob920'),
	('LinOTP_local_admins', 'zoltan', 'zoltan', '', '', 'zoltan@hauptsitz.example', 'Kővári', 'Zoltán', '$6$rounds=656000$6hh/i3HCvA/.rWXv$BYzqVfEzkM0I5cW6iXoFUcZ9a0T/q8r3X.1yab7a.TrsS78cfI2katrVnHTUmIZJNb6xxLu1fhRv5coewgMkY/'),
	('kundenimport', 'K1', 'kim', '', '+49 170 0000301', 'kim@kunden.example', 'Kvæl', 'Kim', '$6$rounds=656000$T5ehBpM1j4N3Sk7d$/5A/0mZLSGxrIWD39gATVGCuMdYlvebbF1Slb6QD5xZoYpFMPUoRXQFyw4SvfKzkfVUFDmchL./eirq03.fKW.'),
	('kundenimport', 'K2', 'françois', '', '+49 170 0000302', 'francois@kunden.example', 'Lefèvre', 'François', '$6$rounds=656000$EW.fCphaiI2fTI/F$ggb1/UWHABM8lqqOOhkrYCBREf2/58tKTv25AM8VXnTcWinuIS6DKDAw9zS3Vcmjzy37krptco2F6P3sfc.cV/');


--
-- Data for Name: logging_config; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Name: REPORTING_R_ID_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public."REPORTING_R_ID_seq"', 1, false);


--
-- Name: Realm_id_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public."Realm_id_seq"', 1, true);


--
-- Name: TokenRealm_id_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public."TokenRealm_id_seq"', 1, false);


--
-- Name: Token_LinOtpTokenId_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public."Token_LinOtpTokenId_seq"', 1, false);


--
-- Name: audit_id_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public.audit_id_seq', 1, false);


--
-- Name: challenges_id_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public.challenges_id_seq', 1, false);


--
-- Name: Config Config_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."Config"
    ADD CONSTRAINT "Config_pkey" PRIMARY KEY ("Key");


--
-- Name: REPORTING REPORTING_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."REPORTING"
    ADD CONSTRAINT "REPORTING_pkey" PRIMARY KEY ("R_ID");


--
-- Name: Realm Realm_name_key; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."Realm"
    ADD CONSTRAINT "Realm_name_key" UNIQUE (name);


--
-- Name: Realm Realm_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."Realm"
    ADD CONSTRAINT "Realm_pkey" PRIMARY KEY (id);


--
-- Name: TokenRealm TokenRealm_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."TokenRealm"
    ADD CONSTRAINT "TokenRealm_pkey" PRIMARY KEY (id);


--
-- Name: Token Token_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."Token"
    ADD CONSTRAINT "Token_pkey" PRIMARY KEY ("LinOtpTokenId");


--
-- Name: audit audit_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.audit
    ADD CONSTRAINT audit_pkey PRIMARY KEY (id);


--
-- Name: challenges challenges_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.challenges
    ADD CONSTRAINT challenges_pkey PRIMARY KEY (id);


--
-- Name: imported_user imported_user_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.imported_user
    ADD CONSTRAINT imported_user_pkey PRIMARY KEY (groupid, userid);


--
-- Name: logging_config logging_config_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.logging_config
    ADD CONSTRAINT logging_config_pkey PRIMARY KEY (name);


--
-- Name: ix_Token_LinOtpCreationDate; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX "ix_Token_LinOtpCreationDate" ON public."Token" USING btree ("LinOtpCreationDate");


--
-- Name: ix_Token_LinOtpIdResolver; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX "ix_Token_LinOtpIdResolver" ON public."Token" USING btree ("LinOtpIdResolver");


--
-- Name: ix_Token_LinOtpLastAuthMatch; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX "ix_Token_LinOtpLastAuthMatch" ON public."Token" USING btree ("LinOtpLastAuthMatch");


--
-- Name: ix_Token_LinOtpLastAuthSuccess; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX "ix_Token_LinOtpLastAuthSuccess" ON public."Token" USING btree ("LinOtpLastAuthSuccess");


--
-- Name: ix_Token_LinOtpTokenSerialnumber; Type: INDEX; Schema: public; Owner: -
--

CREATE UNIQUE INDEX "ix_Token_LinOtpTokenSerialnumber" ON public."Token" USING btree ("LinOtpTokenSerialnumber");


--
-- Name: ix_Token_LinOtpTokenType; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX "ix_Token_LinOtpTokenType" ON public."Token" USING btree ("LinOtpTokenType");


--
-- Name: ix_Token_LinOtpUserid; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX "ix_Token_LinOtpUserid" ON public."Token" USING btree ("LinOtpUserid");


--
-- Name: ix_audit_action; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_audit_action ON public.audit USING btree (action);


--
-- Name: ix_audit_log_level; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_audit_log_level ON public.audit USING btree (log_level);


--
-- Name: ix_audit_realm; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_audit_realm ON public.audit USING btree (realm);


--
-- Name: ix_audit_serial; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_audit_serial ON public.audit USING btree (serial);


--
-- Name: ix_audit_timestamp; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_audit_timestamp ON public.audit USING btree ("timestamp");


--
-- Name: ix_audit_user; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_audit_user ON public.audit USING btree ("user");


--
-- Name: ix_challenges_ptransid; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_challenges_ptransid ON public.challenges USING btree (ptransid);


--
-- Name: ix_challenges_tokenserial; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_challenges_tokenserial ON public.challenges USING btree (tokenserial);


--
-- Name: ix_challenges_transid; Type: INDEX; Schema: public; Owner: -
--

CREATE UNIQUE INDEX ix_challenges_transid ON public.challenges USING btree (transid);


--
-- Name: ix_imported_user_groupid; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_imported_user_groupid ON public.imported_user USING btree (groupid);


--
-- Name: ix_imported_user_password; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_imported_user_password ON public.imported_user USING btree (password);


--
-- Name: ix_imported_user_userid; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_imported_user_userid ON public.imported_user USING btree (userid);


--
-- Name: ix_imported_user_username; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX ix_imported_user_username ON public.imported_user USING btree (username);


--
-- Name: TokenRealm TokenRealm_realm_id_fkey; Type: FK CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."TokenRealm"
    ADD CONSTRAINT "TokenRealm_realm_id_fkey" FOREIGN KEY (realm_id) REFERENCES public."Realm"(id);


--
-- Name: TokenRealm TokenRealm_token_id_fkey; Type: FK CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public."TokenRealm"
    ADD CONSTRAINT "TokenRealm_token_id_fkey" FOREIGN KEY (token_id) REFERENCES public."Token"("LinOtpTokenId");


--
-- PostgreSQL database dump complete
--


