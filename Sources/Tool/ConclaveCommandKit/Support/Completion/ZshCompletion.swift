import ConclaveArguments

/// The script for zsh: sourced after `compinit`, or as a file `_conclave` in a folder of `$fpath`.
struct ZshCompletion: PosixCompletion {
    let tool: String
    let commands: [CommandSpecification]

    var text: String {
        let name = "_" + tool
        let others = [
            ("help", "explain a command"), ("--help", "list the commands"), ("--version", "print the version"),
        ]
        return """
            #compdef \(tool)
            # What zsh offers for \(tool). Made by '\(tool) completion zsh'.

            \(name)() {
                local word='' action='' option='' runs='' i
                local -a valued flags choices
                if (( CURRENT == 2 )); then
                    choices=(\(list(commands.map { ($0.name, $0.summary) } + others)))
                    _describe -t commands command choices
                    return
                fi

                # Options that are followed by a value.
                case $words[2] in
            \(CompletionScript.indented(8, commands.map { "\(quote($0.name))) valued=(\($0.valuedOptions.map(quote).joined(separator: " "))) ;;" }))
                    help)
                        choices=(\(list(commands.map { ($0.name, $0.summary) })))
                        if (( CURRENT == 3 )); then _describe -t commands command choices; fi
                        return ;;
                    *) return 1 ;;
                esac

                for (( i = 3; i < CURRENT; i++ )); do
                    word=$words[i]
                    if [[ $word == -- ]]; then break; fi
                    if (( ${valued[(Ie)$word]} )); then
                        if (( i == CURRENT - 1 )); then option=$word; fi
                        (( i++ ))
                    elif [[ -z $action && $word != -?* ]]; then
                        action=$word
                    fi
                done
                if [[ $word == -- ]] && (( i < CURRENT )); then
                    case "$words[2] $action" in
            \(CompletionScript.indented(12, runners))
                    esac
                    if [[ -z $runs ]]; then return 1; fi
                    words=("${(@)words[i + 1,-1]}")
                    (( CURRENT -= i ))
                    _normal
                    return
                fi

                if [[ -z $option && $PREFIX == --*=* ]]; then
                    option=${PREFIX%%=*}
                    compset -P 1 '*='
                fi
                if [[ -n $option ]]; then
                    case "$words[2] $option" in
            \(CompletionScript.indented(12, commands.flatMap(values)))
                        *) _message value ;;
                    esac
                    return
                fi

                case $words[2] in
            \(CompletionScript.indented(8, commands.map(offers)))
                esac
            }

            # As a file in $fpath it is run once, to complete; sourced it only makes itself known.
            if [[ $funcstack[1] == \(name) ]]; then
                \(name) "$@"
            else
                compdef \(name) \(tool)
            fi

            """
    }

    private func offers(_ command: CommandSpecification) -> String {
        var text = "\(quote(command.name)))\n"
        if command.form == .optionsFirst { text += "    if [[ -n $action ]]; then return 1; fi\n" }
        text += "    if [[ $PREFIX == -* ]]; then\n"
        let always = command.options.filter(\.actions.isEmpty)
        text += "        flags=(\(list(always.map { ($0.name, $0.help) })))\n"
        for option in command.options where !option.actions.isEmpty {
            let actions = option.actions.map(quote).joined(separator: " | ")
            text += "        case $action in '' | \(actions)) flags+=(\(list([(option.name, option.help)]))) ;; esac\n"
        }
        text += "        _describe -o -t options option flags\n"
        if !command.firstWords.isEmpty {
            text += "    elif [[ -z $action ]]; then\n"
            text += "        choices=(\(list(command.firstWords)))\n"
            text += "        _describe -t actions action choices\n"
        } else if let offer = offer(command.offers) {
            text += "    else\n        \(offer)\n"
        } else if command.form == .runsCommand {
            text += "    elif [[ -n $action ]]; then\n        compadd -- --\n"
        }
        return text + "    fi ;;"
    }

    func offer(_ offer: Offer) -> String? {
        switch offer {
        case .nothing: nil
        case .words(let words): "compadd -- \(words.map(quote).joined(separator: " "))"
        case .files: "_files"
        case .directories: "_files -/"
        }
    }

    /// Words with their explanations, as `_describe` takes them: `word:explanation`.
    private func list(_ words: [(String, String)]) -> String {
        words.map { word, help in
            let name = word.split(separator: ":", omittingEmptySubsequences: false).joined(separator: "\\:")
            return quote(help.isEmpty ? name : "\(name):\(help)")
        }.joined(separator: " ")
    }
}
