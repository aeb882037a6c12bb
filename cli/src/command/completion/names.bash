# Complete realm, resolver and token names from the server. Requires a saved session.
_tessera_with_names() {
    local cur=${COMP_WORDS[COMP_CWORD]} names=
    case ${COMP_WORDS[COMP_CWORD - 1]} in
        --realm) names=realms ;;
        --resolver) names=resolvers ;;
        --serial) names=tokens ;;
        -*) ;;
        *)
            if [[ $cur != -* && $COMP_CWORD -ge 3 ]]; then
                case ${COMP_WORDS[1]} in
                    token) names=tokens ;;
                    realm) names=realms ;;
                    resolver) names=resolvers ;;
                esac
            fi
            ;;
    esac
    if [[ -n $names ]]; then
        mapfile -t COMPREPLY < <(tessera completion --names "$names" --begin "$cur" 2>/dev/null </dev/null)
        [[ ${#COMPREPLY[@]} -eq 0 ]] || return 0
    fi
    _tessera "$@"
}
