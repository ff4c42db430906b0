extension Tool {
    /// Every command, as the help lists them.
    static let groups: [(title: String, commands: [any ToolCommand.Type])] = [
        ("Start servers", [DemoTool.self, ServerTool.self, QuorumTool.self]),
        (
            "Run jobs across hosts",
            [LockTool.self, SemaphoreTool.self, RevokeTool.self, ElectTool.self, ScheduleTool.self, OnceTool.self]
        ),
        ("Share data", [ShellTool.self, ConfigTool.self, IDTool.self, CounterTool.self, QueueTool.self]),
        (
            "Coordinate processes",
            [
                AgreeTool.self, BarrierTool.self, ServicesTool.self, MembersTool.self, ProgressTool.self,
                CommandsTool.self,
            ]
        ),
        ("Inspect and monitor", [InspectTool.self, TopTool.self, LogTool.self, SnapshotTool.self]),
        (
            "Protect data",
            [CertificatesTool.self, ACLTool.self, BackupTool.self, RestoreTool.self, DataTool.self, MirrorTool.self]
        ),
        ("Reference", [LimitsTool.self, KeysTool.self, CompletionTool.self]),
    ]

    package static var commands: [any ToolCommand.Type] { groups.flatMap { $0.commands } }
}
