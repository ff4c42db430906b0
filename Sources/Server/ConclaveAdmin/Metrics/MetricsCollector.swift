import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree
import RecipeLayouts

/// Gathers what a ``MetricTable`` needs and one turn of the loop cannot give: windows, recipes, disk and process.
final class MetricsCollector {
    /// Percentiles cover the last one to two of these.
    private static let windowMilliseconds: Int64 = 60_000

    private let context: AdminContext
    /// The counts from which percentiles begin.
    private(set) var earlier = ServerMetrics()
    private var earlierSyncs = Histogram()
    let disk: Sampler<DiskUsage>
    private let process: Sampler<ProcessStatistics>
    private var survey: RecipeSurvey?
    private var nextSurvey = Instant.start

    init(_ context: AdminContext) {
        self.context = context
        disk = Sampler(on: context.loop) { [configuration = context.configuration] in .measure(configuration) }
        process = Sampler(on: context.loop) { .current() }
    }

    /// Moves the window of the percentiles from now on.
    func start() {
        var (last, lastSyncs) = (ServerMetrics(), Histogram())
        context.repeating(everyMilliseconds: Self.windowMilliseconds) { [unowned self] in
            (earlier, last) = (last, context.server.metrics)
            (earlierSyncs, lastSyncs) = (lastSyncs, context.host.storageStatistics.syncs)
            return false
        }
    }

    /// Measures disk and process off the loop.
    /// - Parameter done: is not called if the server ends first.
    func refresh(then done: @escaping () -> Void) {
        disk.refresh { [weak process, context] in process?.refresh { if !context.isClosed { done() } } }
    }

    func expose(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) {
        try request.require("GET")
        refresh { [unowned self] in
            let text = all().exposition(of: Set(request.texts(of: "name[]")))
            connection.respond(HTTPResponse(type: "text/plain; version=0.0.4; charset=utf-8", body: Array(text.utf8)))
        }
    }

    /// The last whole survey; `nil` before the first has ended. Begins the next one, which in a small tree ends at once.
    func recipes() -> RecipeSurvey? {
        let begun = context.loop.now
        guard begun >= nextSurvey else { return survey }
        nextSurvey = .distantFuture
        var next = RecipeSurvey()
        context.repeating(everyMilliseconds: 1) { [unowned self] in
            // A tree that is being replaced is not whole.
            let isServing = context.server.role != .none
            if isServing, !next.advance(in: context.server.tree, at: context.host.moment.wall) { return false }
            survey = isServing ? next : nil
            nextSurvey = begun.advanced(byMilliseconds: 10 * context.loop.now.milliseconds(since: begun))
            return true
        }
        return survey
    }

    func all(version: String = ServerVersion.text) -> [Metric] {
        MetricTable(
            context: context, server: context.server, earlier: earlier, earlierSyncs: earlierSyncs,
            recipes: recipes()?.totals, disk: disk.last, process: process.last
        ).all(version: version)
    }
}
