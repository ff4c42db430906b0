import ConclaveCore
import ConclaveReplica

/// A server metric, which can be formatted for `mntr` and for Prometheus.
struct Metric {
    enum Value {
        case text(String)
        case gauge(any JSONValue)
        case counter(any JSONValue)
        /// A histogram of durations. If `since` holds an earlier copy of the histogram, percentiles cover the samples
        /// added after that copy. With `isBrief`, `mntr` omits the percentiles.
        case durations(Histogram, since: Histogram?, isBrief: Bool = false)
    }

    let name: String
    let value: Value
    /// The help text for Prometheus. It is not escaped, so it must be one line without backslashes.
    let help: String
    private var labels = ""
    /// The metric's name in `mntr` and `monitor`, which have no labels, or `nil` if those commands omit the metric.
    private var key: String?

    init(_ name: String, _ value: Value, _ help: String) {
        self.name = name
        self.value = value
        self.help = help
        key = name
    }

    /// Returns this gauge with a Prometheus label. Gauges that share a name must be adjacent in the list of metrics.
    ///
    /// - Parameter text: The label's value. It is not escaped, so it must not come from a user.
    func labelled(_ label: String, _ text: String, key: String? = nil) -> Metric {
        var metric = self
        (metric.labels, metric.key) = ("{\(label)=\"\(text)\"}", key)
        return metric
    }

    /// The key-value pairs for `mntr` and `monitor`. Among durations only averages have decimals, because Telegraf
    /// stores the other numbers as integers.
    var entries: [(key: String, value: any JSONValue)] {
        guard let key else { return [] }
        switch value {
        case .text(let text): return [(key, text)]
        case .gauge(let number), .counter(let number): return [(key, number)]
        case .durations(let all, let earlier, let isBrief):
            let whole = { (microseconds: Int64) in (microseconds &+ 500) / 1_000 }
            var numbers = [whole(all.minimum), whole(all.maximum), Int64(all.count), whole(all.sum)]
            if let earlier, !isBrief {
                numbers += [0.5, 0.95, 0.99, 0.999].map { whole(all.percentile($0, since: earlier) ?? 0) }
            }
            return entries(all.mean / 1_000, numbers)
        }
    }

    private func entries(_ average: Double, _ numbers: [Int64]) -> [(key: String, value: any JSONValue)] {
        var entries: [(key: String, value: any JSONValue)] = [("avg_" + name, average)]
        for (kind, number) in zip(["min", "max", "cnt", "sum", "p50", "p95", "p99", "p999"], numbers) {
            entries.append(("\(kind)_\(name)", number))
        }
        return entries
    }

    /// The metric's Prometheus type, and the part of each sample line that follows the name. It is `nil` for a text
    /// metric.
    fileprivate var samples: (type: String, lines: [String])? {
        switch value {
        case .text: return nil
        case .gauge(let number): return ("gauge", ["\(labels) \(number.plain)"])
        case .counter(let number): return ("counter", [" \(number.plain)"])
        case .durations(let all, let earlier, _):
            let quantiles = (earlier == nil ? [0.5] : [0.5, 0.9, 0.99]).map { share in
                let found = all.percentile(share, since: earlier ?? Histogram()).map { "\(Double($0) / 1_000)" }
                return "{quantile=\"\(share)\"} \(found ?? "NaN")"
            }
            return ("summary", quantiles + ["_count \(all.count)", "_sum \(Double(all.sum) / 1_000)"])
        }
    }
}

extension [Metric] {
    /// The answer to `mntr`.
    var wordText: String { flatMap(\.entries).map { "zk_\($0.key)\t\($0.value.plain)\n" }.joined() }

    var object: JSONObject { flatMap(\.entries).reduce(into: [:]) { $0.add([$1.key: $1.value]) } }

    /// Formats the metrics in Prometheus' text format 0.0.4.
    ///
    /// - Parameter names: The metrics or samples to include. An empty set includes all.
    func exposition(of names: Set<String> = []) -> String {
        var (text, last) = ("", "")
        for metric in self {
            let name = metric.name
            guard let (type, all) = metric.samples else { continue }
            let lines = all.filter { line in
                names.isEmpty || names.contains(name) || names.contains(name + line.prefix { $0 != " " })
            }
            if name != last, !lines.isEmpty { text += "# HELP \(name) \(metric.help)\n# TYPE \(name) \(type)\n" }
            last = name
            for line in lines { text += name + line + "\n" }
        }
        return text
    }
}

extension JSONValue {
    /// The value as text, without the quotes that JSON puts around strings.
    fileprivate var plain: String { self as? String ?? json.text }
}
