import ConclaveLibC

/// A process as the system lists it.
package struct ProcessEntry: Hashable, Sendable {
    package let id: Int32
    package let parent: Int32
    package let group: Int32
    package let session: Int32
    /// The name of the program, cut at 15 bytes (16 on Darwin).
    package let name: String
    /// Whether the process has ended but has not been reaped by its parent.
    package let isZombie: Bool
    /// The start time in microseconds, which distinguishes processes that reuse an id. It is 0 on Linux, where it is
    /// not needed.
    package let startTime: Int64

    package init(
        id: Int32, parent: Int32, group: Int32, session: Int32, name: String, isZombie: Bool = false,
        startTime: Int64 = 0
    ) {
        self.id = id
        self.parent = parent
        self.group = group
        self.session = session
        self.name = name
        self.isZombie = isZombie
        self.startTime = startTime
    }

    /// Parses `/proc/ID/stat`, which has the form `ID (NAME) STATE PARENT GROUP SESSION …`; see proc(5). The name may
    /// contain spaces and parentheses.
    package init?(stat: some StringProtocol) {
        guard let open = stat.firstIndex(of: "("), let close = stat.lastIndex(of: ")"), open < close else { return nil }
        let fields = stat[stat.index(after: close)...].split(separator: " ", maxSplits: 4)
        guard fields.count > 3, let id = Int32(stat[..<open].dropLast()), let parent = Int32(fields[1]),
            let group = Int32(fields[2]), let session = Int32(fields[3])
        else { return nil }
        self.init(
            id: id, parent: parent, group: group, session: session, name: String(stat[stat.index(after: open)..<close]),
            isZombie: fields[0] == "Z" || fields[0] == "X")
    }
}

/// All processes of the machine.
package enum ProcessTable {
    /// Lists the processes visible to this one. `nil` means that the list is unavailable, not that it is empty.
    ///
    /// - Cost: linear in the number of processes. A process that starts during the call may be missing.
    package static func read() -> [ProcessEntry]? {
        #if canImport(Darwin)
        records(KERN_PROC_ALL, 0)?.map(entry)
        #else
        read(from: "/proc", as: getpid())
        #endif
    }

    /// Reads a mount of proc(5).
    /// - Parameter own: the id of this process.
    /// - Returns: `nil` if nothing is mounted there, or if the mount belongs to another PID namespace, whose process
    ///   ids would refer to different processes here.
    package static func read(from path: String, as own: Int32) -> [ProcessEntry]? {
        var buffer = [UInt8](repeating: 0, count: 4_096)
        guard let status = text(of: path + "/self/status", &buffer), isOwnNamespace(status: status, id: own),
            let folder = opendir(path)
        else { return nil }
        defer { closedir(folder) }
        var entries: [ProcessEntry] = []
        while let item = readdir(folder) {
            // If the `stat` file is missing, the process has ended since the directory was read.
            guard let id = Int32(text(of: &item.pointee.d_name)), let stat = text(of: "\(path)/\(id)/stat", &buffer),
                let entry = ProcessEntry(stat: stat)
            else { continue }
            entries.append(entry)
        }
        return entries.contains { $0.id == own } ? entries : nil
    }

    /// Whether the mount belongs to this process's PID namespace. `NSpid` lists one id for each namespace from the
    /// mount's down to the process's, so it must list exactly one. Old kernels have only `Pid`.
    private static func isOwnNamespace(status: String, id: Int32) -> Bool {
        let lines = status.split(separator: "\n").map { $0.split(whereSeparator: \.isWhitespace) }
        let ids = lines.first { $0.first == "NSpid:" } ?? lines.first { $0.first == "Pid:" }
        return ids?.dropFirst().map { Int32($0) } == [id]
    }

    /// Reads as much of the start of a file as fits into the buffer.
    private static func text(of path: String, _ buffer: inout [UInt8]) -> String? {
        let number = open(path, O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { return nil }
        let file = FileDescriptor(rawValue: number)
        defer { file.close() }
        guard case .bytes(let count) = buffer.withUnsafeMutableBytes({ file.read(into: $0) }) else { return nil }
        return String(decoding: buffer[..<count], as: UTF8.self)
    }

    /// Decodes a fixed-size C character array up to its terminating zero.
    private static func text<Field>(of field: inout Field) -> String {
        withUnsafeBytes(of: &field) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }
}

#if canImport(Darwin)
extension ProcessTable {
    /// Whether a process has a controlling terminal, and if so, whether it is in the foreground process group.
    enum Terminal { case absent, background, foreground }

    /// Returns the terminal state of a process, or `nil` if there is no such process.
    static func terminal(of id: Int32) -> Terminal? {
        guard let process = records(KERN_PROC_PID, id)?.first?.kp_eproc else { return nil }
        // A device number of -1 (NODEV) means that there is no controlling terminal.
        if process.e_tdev == -1 { return .absent }
        return process.e_tpgid == process.e_pgid ? .foreground : .background
    }

    /// Queries the kernel's process records through the sysctl(3) `kern.proc`.
    private static func records(_ question: Int32, _ argument: Int32) -> [kinfo_proc]? {
        var name = [CTL_KERN, KERN_PROC, question, argument]
        let stride = MemoryLayout<kinfo_proc>.stride
        var size = 0
        guard sysctl(&name, 4, nil, &size, nil, 0) == 0 else { return nil }
        // Allocate extra room for processes that start between the two calls.
        var records = [kinfo_proc](repeating: kinfo_proc(), count: size / stride * 2 + 1)
        size = records.count * stride
        guard sysctl(&name, 4, &records, &size, nil, 0) == 0 else { return nil }
        return Array(records.prefix(size / stride))
    }

    private static func entry(_ record: kinfo_proc) -> ProcessEntry {
        var process = record.kp_proc
        let start = process.p_un.__p_starttime
        return ProcessEntry(
            id: process.p_pid, parent: record.kp_eproc.e_ppid, group: record.kp_eproc.e_pgid,
            session: getsid(process.p_pid), name: text(of: &process.p_comm), isZombie: Int32(process.p_stat) == SZOMB,
            startTime: Int64(start.tv_sec) * 1_000_000 + Int64(start.tv_usec))
    }
}
#endif
