# Complete realm, resolver and token names from the server. Requires a saved session.
function __tessera_names
    tessera completion --names $argv[1] --begin (commandline -ct) 2>/dev/null </dev/null
end
complete -c tessera -l realm -x -a "(__tessera_names realms)"
complete -c tessera -l resolver -x -a "(__tessera_names resolvers)"
complete -c tessera -n "__fish_seen_subcommand_from token" -l serial -x -a "(__tessera_names tokens)"
complete -c tessera -n "__fish_seen_subcommand_from token; and test (count (commandline -opc)) -ge 3" -f -a "(__tessera_names tokens)"
