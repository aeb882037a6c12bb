    # Complete realm, resolver and token names from the server. Requires a saved session.
    $words = @($commandAst.CommandElements.Extent.Where{ $_.EndOffset -lt $cursorPosition }.Text)
    $kind = @{ '--realm' = 'realms'; '--resolver' = 'resolvers'; '--serial' = 'tokens' }[$words[-1]]
    if ($words.Count -ge 3 -and $words[-1] -notlike '-*' -and $wordToComplete -notlike '-*') {
        $kind = @{ realm = 'realms'; resolver = 'resolvers'; token = 'tokens' }[$words[1]]
    }
    if ($kind) {
        # Windows PowerShell drops empty arguments, so the prefix is attached to its option.
        $names = @($null | & $commandAst.GetCommandName() completion --names $kind "--begin=$wordToComplete" 2>$null)
        foreach ($name in $names) {
            $quoted = "'" + [CodeGeneration]::EscapeSingleQuotedStringContent($name) + "'"
            $text = if ($name -match '^\w[\w.-]*$') { $name } else { $quoted }
            [CompletionResult]::new($text, $name, [CompletionResultType]::ParameterValue, $name)
        }
        if ($names) { return }
    }
