/// The network on which a test's relays and fake servers run. It is either virtual or the loopback interface.
package protocol TestNetwork: Sendable {
    /// Listens on a new port, and passes each connection to `accept`.
    func listen(_ accept: @escaping @Sendable (any TestLink) -> Void) throws -> TestListener
    /// Opens a connection, or returns `nil` if nothing listens on the port.
    func connect(to port: Int) -> (any TestLink)?
}

/// The network of the running test.
package var testNetwork: any TestNetwork { VirtualWorld.current?.network ?? LoopbackNetwork() }

/// A listening port of a ``TestNetwork``.
package struct TestListener: Sendable {
    package let port: Int
    /// Refuses new connections. It may be called repeatedly.
    package let close: @Sendable () -> Void

    package var connectString: String { "127.0.0.1:\(port)" }
}

/// One end of a connection in a ``TestNetwork``.
package protocol TestLink: AnyObject, Sendable {
    /// Gets the bytes in order, and finally `nil` when either end has cut the connection.
    typealias Receiver = @Sendable ([UInt8]?) -> Void

    /// Starts reading. Call it only once.
    func receive(_ receiver: @escaping Receiver)
    /// Sends all of the bytes, or drops them if the connection has ended.
    func send(_ bytes: [UInt8])
    func pauseReading()
    func resumeReading()
    /// Ends the connection in both directions. The other end still receives what this end has sent.
    func cut()
}
