import ConclaveConsensus
import ConclaveCore

extension MemberSettings {
    /// Collects the settings that a server with these options reports to its peers.
    package init(_ ensemble: EnsembleOptions, _ server: ServerOptions) {
        self.init()
        tickMilliseconds = ensemble.tickMilliseconds
        (initMilliseconds, syncMilliseconds) = (ensemble.initMilliseconds, ensemble.syncMilliseconds)
        leaderTimeoutMilliseconds = ensemble.leaderTimeoutMilliseconds
        minimumSessionMilliseconds = server.sessionTimeoutRange.lowerBound
        maximumSessionMilliseconds = server.sessionTimeoutRange.upperBound
        requestBytes = Int64(server.sizes.requestBytes)
    }
}
