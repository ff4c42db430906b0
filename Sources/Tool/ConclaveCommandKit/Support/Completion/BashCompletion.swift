import ConclaveArguments

/// The script for bash, from version 3.2 on, with and without the package `bash-completion`.
struct BashCompletion: PosixCompletion {
    let tool: String
    let commands: [CommandSpecification]

    var text: String {
        let name = "_" + tool
        return """
            # What bash offers for \(tool). Made by '\(tool) completion bash'.

            # Offers those of the words that begin with what is typed.
            \(name)_offer() {
                local word
                for word in "$@"; do
                    if [[ $word == "$cur"* ]]; then COMPREPLY+=("$prefix$word"); fi
                done
            }

            # Offers files, or directories with -d.
            \(name)_files() {
                local word option=default
                if [[ $1 == -d ]]; then option=dirnames; fi
                if compopt -o "$option" 2>/dev/null; then return; fi
                while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen "$1" -- "$cur")
            }

            # Offers what the command that begins at a place of the line offers.
            \(name)_command() {
                local word
                if declare -F _comp_command_offset >/dev/null; then
                    _comp_command_offset "$1"
                elif declare -F _command_offset >/dev/null; then
                    _command_offset "$1"
                elif ((COMP_CWORD == $1)); then
                    while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -c -- "$cur" | sort -u)
                else
                    \(name)_files -f
                fi
            }

            \(name)() {
                local cur='' prefix='' word='' glue='' action='' option='' runs='' i
                local -a line valued options
                line=() valued=() options=() COMPREPLY=()
                # Bash cuts words at = and :, which \(tool) does not.
                for word in "${COMP_WORDS[@]:1:COMP_CWORD}"; do
                    if ((${#line[@]})) && [[ -n $word && ( $word == [=:]* || -n $glue ) ]]; then
                        line[${#line[@]} - 1]+=$word
                    else
                        line+=("$word")
                    fi
                    if [[ $word == *[=:] ]]; then glue=1; else glue=''; fi
                done
                cur=${line[${#line[@]} - 1]}
                if ((${#line[@]} == 1)); then
                    \(name)_offer \(list(commands.map(\.name) + ["help", "--help", "--version"]))
                    return
                fi

                # Options that are followed by a value.
                case ${line[0]} in
            \(CompletionScript.indented(8, commands.map(valued)))
                    help)
                        if ((${#line[@]} == 2)); then \(name)_offer \(list(commands.map(\.name))); fi
                        return ;;
                    *) return ;;
                esac

                for ((i = 1; i < ${#line[@]} - 1; i++)); do
                    word=${line[i]}
                    if [[ $word == -- ]]; then break; fi
                    if [[ " ${valued[*]} " == *" $word "* ]]; then
                        if ((i == ${#line[@]} - 2)); then option=$word; fi
                        ((i++))
                    elif [[ -z $action && $word != -?* ]]; then
                        action=$word
                    fi
                done
                if [[ $word == -- ]] && ((i < ${#line[@]} - 1)); then
                    case "${line[0]} $action" in
            \(CompletionScript.indented(12, runners))
                    esac
                    if [[ -z $runs ]]; then return; fi
                    for ((i = 2; i < COMP_CWORD; i++)); do
                        if [[ ${COMP_WORDS[i]} == -- ]]; then break; fi
                    done
                    \(name)_command $((i + 1))
                    return
                fi

                if [[ -z $option && $cur == --*=* ]]; then
                    option=${cur%%=*}
                    cur=${cur#*=}
                    # Bash replaces what stands after the last mark at which it cuts.
                    if [[ $COMP_WORDBREAKS != *=* ]]; then prefix=$option=; fi
                fi
                if [[ -n $option ]]; then
                    case "${line[0]} $option" in
            \(CompletionScript.indented(12, commands.flatMap(values)))
                    esac
                    return
                fi

                case ${line[0]} in
            \(CompletionScript.indented(8, commands.map(offers)))
                esac
            }

            complete -F \(name) \(tool)

            """
    }

    private func valued(_ command: CommandSpecification) -> String {
        "\(quote(command.name))) valued=(\(list(command.valuedOptions))) ;;"
    }

    /// Returns the `case` branch that completes a command's options, first argument or file names. It applies when the
    /// cursor is not at an option's value.
    private func offers(_ command: CommandSpecification) -> String {
        let name = "_" + tool
        var text = "\(quote(command.name)))\n"
        if command.form == .optionsFirst { text += "    if [[ -n $action ]]; then return; fi\n" }
        text += "    if [[ $cur == -* ]]; then\n"
        text += "        options=(\(list(command.options.filter(\.actions.isEmpty).map(\.name))))\n"
        for option in command.options where !option.actions.isEmpty {
            let actions = option.actions.map(quote).joined(separator: " | ")
            text += "        case $action in '' | \(actions)) options+=(\(quote(option.name))) ;; esac\n"
        }
        text += "        \(name)_offer \"${options[@]}\"\n"
        let words = command.firstWords.map(\.name)
        if !words.isEmpty {
            text += "    elif [[ -z $action ]]; then\n        \(name)_offer \(list(words))\n"
        } else if let offer = offer(command.offers) {
            text += "    else\n        \(offer)\n"
        } else if command.form == .runsCommand {
            text += "    elif [[ -n $action ]]; then\n        \(name)_offer --\n"
        }
        return text + "    fi ;;"
    }

    func offer(_ offer: Offer) -> String? {
        switch offer {
        case .nothing: nil
        case .words(let words): "_\(tool)_offer \(list(words))"
        case .files: "_\(tool)_files -f"
        case .directories: "_\(tool)_files -d"
        }
    }

    private func list(_ words: [String]) -> String { words.map(quote).joined(separator: " ") }
}
