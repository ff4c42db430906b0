import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree
import RecipeLayouts

/// Collects the inputs of a ``MetricTable`` that take more than one iteration of the event loop: percentile windows,
/// recipe totals, and disk and process statistics.
final class MetricsCollector {
    /// The interval at which the percentile window advances. Percentiles cover the last one to two intervals.
    private static let windowMilliseconds: Int64 = 60_000

    private let context: AdminContext
    /// The histograms as they were at the start of the percentile window.
    private(set) var earlier = ServerMetrics()
    private var earlierSyncs = Histogram()
    let disk: Sampler<DiskUsage>
    private let process: Sampler<ProcessStatistics>
    private var survey: RecipeScan?
    private var nextSurvey = Instant.start

    init(_ context: AdminContext) {
        self.context = context
        disk = Sampler(on: context.loop) { [configuration = context.configuration] in .measure(configuration) }
        process = Sampler(on: context.loop) { .current() }
    }

    /// Starts the timer that advances the percentile window.
    func start() {
        var (last, lastSyncs) = (ServerMetrics(), Histogram())
        context.repeating(everyMilliseconds: Self.windowMilliseconds) { [unowned self] in
            (earlier, last) = (last, context.server.metrics)
            (earlierSyncs, lastSyncs) = (lastSyncs, context.host.storageStatistics.syncs)
            return false
        }
    }

    /// Updates the disk and process statistics outside the event loop, then calls `done` unless the server has stopped.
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

    /// Returns the last completed scan for recipes, or `nil` if none has completed. Also starts the next scan if it is
    /// due; for a small tree, that scan completes within this call.
    func recipes() -> RecipeScan? {
        let begun = context.loop.now
        guard begun >= nextSurvey else { return survey }
        nextSurvey = .distantFuture
        var next = RecipeScan()
        context.repeating(everyMilliseconds: 1) { [unowned self] in
            // Discard the scan if the server is not serving, because its tree may be incomplete while it is being
            // replaced.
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
