/// Decides how long a load is repeated before it is measured. `recipe_tools/warm_up.py` has the same rule.
///
/// The warm-up ends when the best run of its later half is no better than that of its earlier half.
package struct WarmUp {
    /// The least warm-up of anything that runs on Java, whose compiler works in bursts.
    package static let javaSeconds = 10.0
    /// A figure that still improves after this time is measured anyway, and reported.
    package static let limitSeconds = 120.0
    /// A smaller gain counts as noise.
    private static let gain = 1.05
    /// Fewer runs cannot tell a trend from noise.
    private static let leastRuns = 4

    private let leastSeconds: Double
    private let isDoubled: Bool
    private var scores: [Double] = []
    private var end: Double?
    /// The time from the start to the end of the last run.
    package private(set) var seconds = 0.0

    /// - Parameter isDoubled: whether to go on for as long again, which shows whether the rule ends too early.
    package init(leastSeconds: Double, isDoubled: Bool) {
        self.leastSeconds = leastSeconds
        self.isDoubled = isDoubled
    }

    package var isRising: Bool {
        let half = scores.count / 2
        guard scores.count >= Self.leastRuns, let earlier = scores[..<half].max(), let later = scores[half...].max()
        else { return true }
        return later > Self.gain * earlier
    }

    package var isOver: Bool { end.map { seconds >= $0 } ?? false }

    /// Records a run that ended `seconds` after the start. A higher score is better.
    package mutating func record(_ score: Double, at seconds: Double) {
        self.seconds = seconds
        guard end == nil else { return }
        scores.append(score)
        if seconds >= leastSeconds, !isRising || seconds >= Self.limitSeconds { end = seconds * (isDoubled ? 2 : 1) }
    }
}
