import ConclaveArguments

/// `conclave completion`: prints a Tab completion script for a shell.
package enum CompletionTool: ToolCommand {
    package static let specification = CommandSpecification(
        "completion", summary: "print a Tab completion script for bash, zsh or fish", usage: "bash|zsh|fish",
        examples: "source <(conclave completion bash)",
        details: """
            The script completes commands, actions and options. Add one of these lines to your shell's startup file:
              source <(conclave completion bash)       # ~/.bashrc
              source <(conclave completion zsh)        # ~/.zshrc, after compinit
              conclave completion fish | source        # ~/.config/fish/config.fish

            The Debian package contains these scripts.
            """,
        arguments: 1...1, offers: .words(CompletionScript.shells))

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let shell = arguments.positional[0]
        let commands = Tool.commands.map { $0.specification }
        guard let text = CompletionScript.text(for: shell, tool: Tool.name, commands: commands) else {
            throw UsageError(
                "there are scripts for \(CompletionScript.shells.joined(separator: ", ")), not for \"\(shell)\"")
        }
        context.console.write(text)
        return ExitCode.success
    }
}
