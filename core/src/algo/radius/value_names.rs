//! The named values of standard attributes, such as `Administrative-User` for Service-Type 6.

type ValueNames = &'static [(&'static str, u32)];

/// Returns the named values of a standard attribute, if it has any.
pub(super) const fn value_names(attribute: u8) -> ValueNames {
    match attribute {
        6 => SERVICE_TYPE,
        7 => FRAMED_PROTOCOL,
        10 => FRAMED_ROUTING,
        13 => FRAMED_COMPRESSION,
        15 => LOGIN_SERVICE,
        16 => LOGIN_TCP_PORT,
        29 => TERMINATION_ACTION,
        40 => ACCT_STATUS_TYPE,
        45 => ACCT_AUTHENTIC,
        49 => ACCT_TERMINATE_CAUSE,
        57 => INGRESS_FILTERS,
        61 => NAS_PORT_TYPE,
        64 => TUNNEL_TYPE,
        65 => TUNNEL_MEDIUM_TYPE,
        72 => ARAP_ZONE_ACCESS,
        76 => PROMPT,
        131 => LOCATION_CAPABLE,
        132 => REQUESTED_LOCATION_INFO,
        133 => FRAMED_MANAGEMENT,
        134 => MANAGEMENT_TRANSPORT_PROTECTION,
        163 => EAP_LOWER_LAYER,
        _ => &[],
    }
}

const SERVICE_TYPE: ValueNames = &[
    ("Login-User", 1),
    ("Framed-User", 2),
    ("Callback-Login-User", 3),
    ("Callback-Framed-User", 4),
    ("Outbound-User", 5),
    ("Administrative-User", 6),
    ("Shell-User", 6),
    ("NAS-Prompt-User", 7),
    ("Exec-User", 7),
    ("Authenticate-Only", 8),
    ("Callback-NAS-Prompt", 9),
    ("Call-Check", 10),
    ("Callback-Administrative", 11),
    ("Voice", 12),
    ("Fax", 13),
    ("Modem-Relay", 14),
    ("IAPP-Register", 15),
    ("IAPP-AP-Check", 16),
    ("Authorize-Only", 17),
    ("Framed-Management", 18),
];

const FRAMED_PROTOCOL: ValueNames = &[
    ("PPP", 1),
    ("SLIP", 2),
    ("ARAP", 3),
    ("Gandalf-SLML", 4),
    ("Xylogics-IPX-SLIP", 5),
    ("X.75-Synchronous", 6),
    ("GPRS-PDP-Context", 7),
    ("PPTP", 9),
];

const FRAMED_ROUTING: ValueNames = &[("None", 0), ("Broadcast", 1), ("Listen", 2), ("Broadcast-Listen", 3)];

const FRAMED_COMPRESSION: ValueNames =
    &[("None", 0), ("Van-Jacobson-TCP-IP", 1), ("IPX-Header-Compression", 2), ("Stac-LZS", 3)];

const LOGIN_SERVICE: ValueNames = &[
    ("Telnet", 0),
    ("Rlogin", 1),
    ("TCP-Clear", 2),
    ("PortMaster", 3),
    ("LAT", 4),
    ("X25-PAD", 5),
    ("X25-T3POS", 6),
    ("TCP-Clear-Quiet", 8),
];

const LOGIN_TCP_PORT: ValueNames = &[("Telnet", 23), ("Rlogin", 513), ("Rsh", 514)];

const TERMINATION_ACTION: ValueNames = &[("Default", 0), ("RADIUS-Request", 1)];

const ACCT_STATUS_TYPE: ValueNames = &[
    ("Start", 1),
    ("Stop", 2),
    ("Alive", 3),
    ("Interim-Update", 3),
    ("Accounting-On", 7),
    ("Accounting-Off", 8),
    ("Tunnel-Start", 9),
    ("Tunnel-Stop", 10),
    ("Tunnel-Reject", 11),
    ("Tunnel-Link-Start", 12),
    ("Tunnel-Link-Stop", 13),
    ("Tunnel-Link-Reject", 14),
    ("Failed", 15),
    ("Subsystem-On", 18),
    ("Subsystem-Off", 19),
];

const ACCT_AUTHENTIC: ValueNames = &[("RADIUS", 1), ("Local", 2), ("Remote", 3), ("Diameter", 4)];

const ACCT_TERMINATE_CAUSE: ValueNames = &[
    ("User-Request", 1),
    ("Lost-Carrier", 2),
    ("Lost-Service", 3),
    ("Idle-Timeout", 4),
    ("Session-Timeout", 5),
    ("Admin-Reset", 6),
    ("Admin-Reboot", 7),
    ("Port-Error", 8),
    ("NAS-Error", 9),
    ("NAS-Request", 10),
    ("NAS-Reboot", 11),
    ("Port-Unneeded", 12),
    ("Port-Preempted", 13),
    ("Port-Suspended", 14),
    ("Service-Unavailable", 15),
    ("Callback", 16),
    ("User-Error", 17),
    ("Host-Request", 18),
    ("Supplicant-Restart", 19),
    ("Reauthentication-Failure", 20),
    ("Port-Reinit", 21),
    ("Port-Disabled", 22),
];

const INGRESS_FILTERS: ValueNames = &[("Enabled", 1), ("Disabled", 2)];

const NAS_PORT_TYPE: ValueNames = &[
    ("Async", 0),
    ("Sync", 1),
    ("ISDN", 2),
    ("ISDN-V120", 3),
    ("ISDN-V110", 4),
    ("Virtual", 5),
    ("PIAFS", 6),
    ("HDLC-Clear-Channel", 7),
    ("X.25", 8),
    ("X.75", 9),
    ("G.3-Fax", 10),
    ("SDSL", 11),
    ("ADSL-CAP", 12),
    ("ADSL-DMT", 13),
    ("IDSL", 14),
    ("Ethernet", 15),
    ("xDSL", 16),
    ("Cable", 17),
    ("Wireless-Other", 18),
    ("Wireless-802.11", 19),
    ("Token-Ring", 20),
    ("FDDI", 21),
    ("Wireless-CDMA2000", 22),
    ("Wireless-UMTS", 23),
    ("Wireless-1X-EV", 24),
    ("IAPP", 25),
    ("FTTP", 26),
    ("Wireless-802.16", 27),
    ("Wireless-802.20", 28),
    ("Wireless-802.22", 29),
    ("PPPoA", 30),
    ("PPPoEoA", 31),
    ("PPPoEoE", 32),
    ("PPPoEoVLAN", 33),
    ("PPPoEoQinQ", 34),
    ("xPON", 35),
    ("Wireless-XGP", 36),
];

const TUNNEL_TYPE: ValueNames = &[
    ("PPTP", 1),
    ("L2F", 2),
    ("L2TP", 3),
    ("ATMP", 4),
    ("VTP", 5),
    ("AH", 6),
    ("IP", 7),
    ("MIN-IP", 8),
    ("ESP", 9),
    ("GRE", 10),
    ("DVS", 11),
    ("IP-in-IP", 12),
    ("VLAN", 13),
];

const TUNNEL_MEDIUM_TYPE: ValueNames = &[
    ("IP", 1),
    ("IPv4", 1),
    ("IPv6", 2),
    ("NSAP", 3),
    ("HDLC", 4),
    ("BBN-1822", 5),
    ("IEEE-802", 6),
    ("802", 6),
    ("E.163", 7),
    ("E.164", 8),
    ("F.69", 9),
    ("X.121", 10),
    ("IPX", 11),
    ("Appletalk", 12),
    ("DecNet-IV", 13),
    ("Banyan-Vines", 14),
    ("E.164-NSAP", 15),
];

const ARAP_ZONE_ACCESS: ValueNames =
    &[("Default-Zone", 1), ("Zone-Filter-Inclusive", 2), ("Zone-Filter-Exclusive", 4)];

const PROMPT: ValueNames = &[("No-Echo", 0), ("Echo", 1)];

const LOCATION_CAPABLE: ValueNames =
    &[("Civic-Location", 1), ("Geo-Location", 2), ("Users-Location", 4), ("NAS-Location", 8)];

const REQUESTED_LOCATION_INFO: ValueNames = &[
    ("Civic-Location", 1),
    ("Geo-Location", 2),
    ("Users-Location", 4),
    ("NAS-Location", 8),
    ("Future-Requests", 16),
    ("None", 32),
];

const FRAMED_MANAGEMENT: ValueNames = &[
    ("SNMP", 1),
    ("Web-Based", 2),
    ("Netconf", 3),
    ("FTP", 4),
    ("TFTP", 5),
    ("SFTP", 6),
    ("RCP", 7),
    ("SCP", 8),
];

const MANAGEMENT_TRANSPORT_PROTECTION: ValueNames =
    &[("No-Protection", 1), ("Integrity-Protection", 2), ("Integrity-Confidentiality-Protection", 3)];

const EAP_LOWER_LAYER: ValueNames = &[
    ("Wired-IEEE-802.1X", 1),
    ("IEEE-802.1X-No-Preauth", 2),
    ("IEEE-802.1X-Preauth", 3),
    ("IEEE-802.16e", 4),
    ("IKEv2", 5),
    ("PPP", 6),
    ("PANA-No-Preauth", 7),
    ("GSS-API", 8),
    ("PANA-Preauth", 9),
];
