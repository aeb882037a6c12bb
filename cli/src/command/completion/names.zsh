# Complete realm, resolver and token names from the server. Requires a saved session.
_tessera_names() {
    local -a names
    names=(${(f)"$(tessera completion --names $1 --begin "$PREFIX" 2>/dev/null </dev/null)"})
    compadd -a names
}
_tessera_realms() { _tessera_names realms }
_tessera_resolvers() { _tessera_names resolvers }
_tessera_tokens() { _tessera_names tokens }
