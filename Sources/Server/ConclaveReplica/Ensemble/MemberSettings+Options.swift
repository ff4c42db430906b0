import ConclaveConsensus
import ConclaveCore
import ConclaveWire

extension MemberSettings {
    /// Those of a server with these options.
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
