import Foundation

/// Committed limits for counts that do not depend on the machine's speed, and the check of new counts against them.
///
/// As text, each case has one line with its name and a limit for each column. Lines that begin with `#` are comments.
package struct CountLimits: Equatable, Sendable {
    package struct Column: Equatable, Sendable {
        let name: String
        /// The number of decimal places to which a limit is rounded up.
        let places: Int

        package init(_ name: String, places: Int) { (self.name, self.places) = (name, places) }
    }

    /// The limits or the counts of one case. A count is `nil` if it is not to be compared.
    package struct Row: Equatable, Sendable {
        package let name: String
        package let values: [Double?]

        package init(name: String, values: [Double?]) { (self.name, self.values) = (name, values) }
    }

    /// The result of comparing the counts with the limits.
    package struct Judgement: Equatable, Sendable {
        /// The limits that were exceeded, the cases without a limit, and the limits without a case.
        package var failures: [String] = []
        /// What was not compared, and limits that have become too generous.
        package var notes: [String] = []
    }

    /// The percentage by which a new limit exceeds the count, because unrelated changes shift the counts a little.
    package static let slackPercent = 5
    /// A count below this share of its limit has improved so much that the limit no longer guards it.
    private static let improvement = 0.8

    private let columns: [Column]
    package let rows: [Row]

    package init(_ columns: [Column], lines: some Sequence<Substring>) throws(LoadError) {
        var rows: [Row] = []
        for line in lines {
            let words = line.split(separator: " ").map(String.init)
            guard let name = words.first, !name.hasPrefix("#") else { continue }
            let values = words.dropFirst().map(Double.init)
            guard values.count == columns.count, !values.contains(nil), !rows.contains(where: { $0.name == name })
            else {
                let form = columns.map { $0.name.uppercased() }.joined(separator: " ")
                throw LoadError("the line of limits for \(name) is not a new NAME \(form)")
            }
            rows.append(Row(name: name, values: values))
        }
        (self.columns, self.rows) = (columns, rows)
    }

    /// Creates new limits, a little above what was counted.
    package init(_ columns: [Column], above counts: [Row]) {
        self.columns = columns
        rows = counts.map { row in
            let values = zip(columns, row.values).map { column, count -> Double? in
                let scale = pow(10, Double(column.places))
                return ((count ?? 0) * Double(100 + Self.slackPercent) * scale / 100).rounded(.up) / scale
            }
            return Row(name: row.name, values: values)
        }
    }

    package var lines: [String] {
        let width = (rows.map(\.name.count).max() ?? 0) + 2
        return rows.map { row in
            row.name.padding(toLength: width, withPad: " ", startingAt: 0)
                + zip(columns, row.values).map { String(format: "%9.\($0.places)f", $1 ?? 0) }.joined()
        }
    }

    /// - Parameter isPart: whether only some of the cases were counted, so that limits may lack a count.
    package func judge(_ counts: [Row], isPart: Bool = false) -> Judgement {
        var judgement = Judgement()
        for count in counts {
            guard let limit = rows.first(where: { $0.name == count.name }) else {
                judgement.failures.append("\(count.name) has no limit")
                continue
            }
            for case (let column, (let value?, let most?)) in zip(columns, zip(count.values, limit.values)) {
                compare(count.name, column.name, value, most, &judgement)
            }
        }
        for limit in rows where !isPart && !counts.contains(where: { $0.name == limit.name }) {
            judgement.failures.append("\(limit.name) has a limit and is not there")
        }
        return judgement
    }

    private func compare(
        _ name: String, _ what: String, _ count: Double, _ limit: Double, _ judgement: inout Judgement
    ) {
        let (found, allowed) = (String(format: "%.2f", count), String(format: "%.2f", limit))
        if count > limit {
            let share = limit > 0 ? String(format: ", %.0f%% too many", (count / limit - 1) * 100) : ""
            // Rounding would hide a small excess, such as one allocation in a thousand operations.
            let shown = found == allowed ? "\(count)" : found
            judgement.failures.append("\(name): \(shown) \(what), the limit is \(allowed)\(share)")
        } else if count < limit * Self.improvement, limit - count >= 1 {
            judgement.notes.append("\(name): \(found) \(what), far below the limit of \(allowed): lower it")
        }
    }
}
