import ConclaveSimulator

/// Runs every sequence of operator steps up to a depth, breadth-first, and judges the state after each. Equal states
/// are run once. A crash counts as a step of its own.
package struct OperatorEnumeration: Sendable {
    package struct Report: Sendable {
        package var sequences = 0
        package var states = 0
        /// For each excuse, the sequences and the states that needed it, and the first such sequence.
        package var excused: [Excuse: (sequences: Int, states: Int, example: String)] = [:]
        /// One sequence for each state that breaks a promise, shortest first.
        package var failures: [(sequence: String, broken: BrokenPromise)] = []
    }

    private struct Visit: Sendable {
        let state: StoppedEnsemble
        let key: Int
        let steps: [OperatorStep]

        var depth: Int { steps.count + steps.count { $0.crash != nil } }
        var name: String { steps.map(\.description).joined(separator: ",") }
    }

    private struct Node {
        var depth: Int
        var excuses: Set<Excuse> = []
        /// The node that each step leads to, and whether a crash makes that step count twice.
        var edges: [(target: Int32, isCrash: Bool)] = []
    }

    /// How many states are expanded before their successors are judged, which limits the memory.
    private static let batchSize = 8

    private let depth: Int
    private let planted: OperatorBug?
    private let jobs: Int
    private let steps: [OperatorStep]

    /// - Parameter planted: a bug to plant. The enumeration then ends soon after the first failure.
    package init(depth: Int, planted: OperatorBug? = nil, jobs: Int = 1) {
        (self.depth, self.planted, self.jobs) = (depth, planted, jobs)
        steps = OperatorStep.all(of: planted?.actions ?? OperatorStep.Action.allCases)
    }

    /// Runs one sequence, and returns its trace and its verdict.
    package static func replay(_ steps: [OperatorStep], planted: OperatorBug? = nil) -> (
        trace: [String], excuses: Set<Excuse>, broken: BrokenPromise?
    ) {
        var (state, trace) = (StoppedEnsemble.initial(planted: planted), OperatorTrace())
        for step in steps where state.broken == nil {
            trace.add("STEP \(step)")
            guard let crash = step.crash else {
                state = state.after(step, trace: trace)
                continue
            }
            let crashes = state.crashes(in: step)
            if crash < crashes.count { state = crashes[crash] } else { trace.add("  the step has no such crash") }
            for (index, member) in state.members.enumerated() { trace.add("  S\(index + 1) has \(member.disk.paths)") }
        }
        trace.add("ALL MEMBERS ARE STARTED")
        if state.broken == nil { state = AdviceFollower.conclude(state, trace: trace) }
        return (trace.lines, state.excuses, state.broken)
    }

    /// - Parameter progress: receives the report so far, which lacks the numbers of sequences.
    package func run(progress: (Report) -> Void = { _ in }) async -> Report {
        let first = StoppedEnsemble.initial(planted: planted)
        var (report, nodes, numbers) = (Report(), [Node(depth: 0)], [first.key: 0])
        var waiting = [[Visit]](repeating: [], count: depth + 1)
        waiting[0] = [Visit(state: first, key: first.key, steps: [])]
        await judge(waiting[0].map { (0, $0) }, &nodes, &report)
        for level in 0..<depth {
            var visits = waiting[level].filter { numbers[$0.key].map { nodes[$0].depth } == level }[...]
            waiting[level] = []
            while !visits.isEmpty, planted == nil || report.failures.isEmpty {
                let batch = Array(visits.prefix(Self.batchSize))
                visits = visits.dropFirst(batch.count)
                var fresh: [(Int, Visit)] = []
                for (parent, children) in zip(batch, await map(batch, { successors(of: $0) })) {
                    for child in children {
                        let number = numbers[child.key] ?? nodes.count
                        if number == nodes.count {
                            numbers[child.key] = number
                            nodes.append(Node(depth: .max))
                            fresh.append((number, child))
                        }
                        nodes[numbers[parent.key] ?? 0].edges.append((Int32(number), child.depth == level + 2))
                        guard child.depth < nodes[number].depth else { continue }
                        nodes[number].depth = child.depth
                        if child.depth < depth, child.state.broken == nil { waiting[child.depth].append(child) }
                    }
                }
                await judge(fresh, &nodes, &report)
                progress(report)
            }
        }
        countSequences(nodes, &report)
        return report
    }

    private func successors(of visit: Visit) -> [Visit] {
        func child(_ state: StoppedEnsemble, _ step: OperatorStep) -> Visit {
            // A state that has broken a promise is merged with no other, so that every such sequence is reported.
            let steps = visit.steps + [step]
            return Visit(state: state, key: state.broken == nil ? state.key : steps.hashValue, steps: steps)
        }
        return steps.filter { visit.state.allows($0, isFirst: visit.steps.isEmpty) }.flatMap { step in
            var children = [child(visit.state.after(step), step)]
            guard visit.depth + 2 <= depth, planted == nil else { return children }
            var (step, seen) = (step, Set<Int>())
            for (number, state) in visit.state.crashes(in: step).enumerated() {
                step.crash = number
                if case let next = child(state, step), seen.insert(next.key).inserted { children.append(next) }
            }
            return children
        }
    }

    private func judge(_ visits: [(Int, Visit)], _ nodes: inout [Node], _ report: inout Report) async {
        let verdicts = await map(visits.map(\.1.state)) { state in
            let end = state.broken == nil ? AdviceFollower.conclude(state) : state
            return (end.excuses, end.broken)
        }
        for ((number, visit), (excuses, broken)) in zip(visits, verdicts) {
            report.states += 1
            nodes[number].excuses = excuses
            for excuse in excuses { report.excused[excuse, default: (0, 0, visit.name)].states += 1 }
            if let broken { report.failures.append((visit.name, broken)) }
        }
    }

    /// Counts the paths from the first state.
    private func countSequences(_ nodes: [Node], _ report: inout Report) {
        var counts = [[Int]](repeating: [Int](repeating: 0, count: nodes.count), count: depth + 3)
        counts[0][0] = 1
        for level in 0...depth {
            for (node, count) in zip(nodes, counts[level]) where count > 0 {
                report.sequences += count
                for excuse in node.excuses { report.excused[excuse]?.sequences += count }
                for edge in node.edges { counts[level + (edge.isCrash ? 2 : 1)][Int(edge.target)] += count }
            }
        }
    }

    /// Transforms the inputs on `jobs` tasks, and keeps their order.
    private func map<Input: Sendable, Output: Sendable>(
        _ inputs: [Input], _ transform: @escaping @Sendable (Input) -> Output
    ) async -> [Output] {
        await withTaskGroup(of: (Int, Output).self) { group in
            var outputs = [Output?](repeating: nil, count: inputs.count)
            for (index, input) in inputs.enumerated() {
                if index >= jobs, let (done, output) = await group.next() { outputs[done] = output }
                group.addTask { (index, transform(input)) }
            }
            while let (done, output) = await group.next() { outputs[done] = output }
            return outputs.compactMap(\.self)
        }
    }
}
