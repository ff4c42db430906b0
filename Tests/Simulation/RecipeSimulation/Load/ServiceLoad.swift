import ConclaveCore
import ConclaveSimulator

/// A load in the shape of a service, drawn from a seed. The first client is a batch job that keeps the recipe busy, and
/// the others handle requests that keep arriving. Times count from the start of the run.
package struct ServiceLoad: Sendable, CustomStringConvertible {
    package enum Recipe: CaseIterable, Sendable { case lock, readWrite, semaphore, queue }
    package enum Disturbance: CaseIterable, Sendable { case longHold, pause, failover, burst }

    static let beginMilliseconds: Int64 = 1_000
    static let disturbedMilliseconds: Range<Int64> = 2_000..<4_500
    /// The requests that arrive from 3 s after the disturbance are judged.
    static let judgedMilliseconds: Range<Int64> = 7_500..<10_500

    let seed: UInt64
    package let recipe: Recipe
    package var disturbance: Disturbance?
    /// Whether the handlers' calls pass through a ``SelfSustainingThrottle``.
    package var hasPlantedThrottle = false
    let handlers: Int
    /// The mean time between two requests at one handler.
    let gapMilliseconds: Int64
    /// The timeout of most requests. One in ten has three times as long.
    let timeoutMilliseconds: Int64
    /// The longest of the batch job's ordinary turns.
    let turnMilliseconds: Int64
    /// How often a request comes with another that has a tenth of the timeout. Most of those fail, and none is judged.
    let hastyPerMille: Int64
    /// If the batch job's turns outlast the timeout, they end at the multiples of this time. Only those requests
    /// are then judged that arrive late enough in a turn.
    let slowTurnMilliseconds: Int64?

    /// Any 16 consecutive seeds cover every recipe with every disturbance.
    package init(seed: UInt64) {
        var random = SeededRandom(seed: seed ^ 0x6C6F_6164)
        self.seed = seed
        (recipe, disturbance) = (Recipe.allCases[Int(seed % 4)], Disturbance.allCases[Int(seed / 4 % 4)])
        let (count, gap) = (Int(random.between(1...3)), random.between(15...30))
        timeoutMilliseconds = random.between(400...1_200)
        turnMilliseconds = timeoutMilliseconds * random.between(20...85) / 100
        hastyPerMille = random.chance(perMille: 500) ? 0 : random.between(100...1_000)
        let isSlow = random.chance(perMille: 250) && recipe != .queue
        handlers = count
        gapMilliseconds = Int64(handlers) * gap
        slowTurnMilliseconds = isSlow ? timeoutMilliseconds * random.between(120...200) / 100 : nil
    }

    /// Whether the recipe becomes free well before the timeout of a request that arrives at this time.
    func canSucceed(arrivingAt milliseconds: Int64) -> Bool {
        slowTurnMilliseconds.map { $0 - milliseconds % $0 <= timeoutMilliseconds * 7 / 10 } ?? true
    }

    var longTimeoutMilliseconds: Int64 { 3 * timeoutMilliseconds }

    /// The disturbances that hit the servers. The clients cause the other two.
    var faults: FaultPlan {
        guard disturbance == .pause || disturbance == .failover else { return .none }
        // With the choice 0, a pause stops all servers.
        let fault = PlannedFault(
            disturbance == .pause ? .pauseMost : .powerLoss, atMilliseconds: Self.disturbedMilliseconds.lowerBound,
            lastsMilliseconds: Int64(Self.disturbedMilliseconds.count), target: .leader, choice: 0)
        return FaultPlan(faults: [fault])
    }

    package var description: String {
        "\(recipe), \(disturbance.map { "\($0)" } ?? "undisturbed"), \(handlers) handlers with a request every "
            + "\(gapMilliseconds) ms, a timeout of \(timeoutMilliseconds) ms, "
            + "turns of up to \(slowTurnMilliseconds ?? turnMilliseconds) ms, "
            + "\(hastyPerMille / 10)% hasty requests"
    }
}
