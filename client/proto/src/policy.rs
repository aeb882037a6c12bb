//! The filter of LinOTP's `getPolicy`. The client and the server each map it to LinOTP's parameters themselves.

use clap::Args;

/// Selects the policies that match all filters. Empty filters are ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub struct GetPolicy {
    /// Exact names, separated by commas.
    #[arg(skip)]
    pub name: Option<String>,
    /// Filter by scope.
    #[arg(long)]
    pub scope: Option<String>,
    /// Filter by action.
    #[arg(long)]
    pub action: Option<String>,
    /// Show only the policies that match this realm most specifically.
    #[arg(long)]
    pub realm: Option<String>,
    /// Show only policies for this user or for all users.
    #[arg(id = "owner", long = "owner", value_name = "LOGIN")]
    pub user: Option<String>,
    /// Include inactive policies.
    #[arg(id = "all", long = "all")]
    pub include_inactive: bool,
}
