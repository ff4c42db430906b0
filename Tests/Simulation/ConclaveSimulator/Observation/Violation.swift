/// A violated invariant, with the details that are needed to look for the cause.
package struct Violation: Sendable, Equatable, Error {
    /// The name of the invariant or check.
    package let rule: String
    package let detail: String
    /// The index of the server or client, or `nil` if the violation concerns the whole cluster.
    package let process: Int?
    /// True time in nanoseconds.
    package let time: Int64

    package init(_ rule: String, _ detail: String, process: Int? = nil, time: Int64) {
        self.rule = rule
        self.detail = detail
        self.process = process
        self.time = time
    }
}

extension Violation: CustomStringConvertible {
    package var description: String {
        let place = process.map { " at process \($0)" } ?? ""
        return "\(rule), after \(time / 1_000_000) ms\(place): \(detail)"
    }
}
