import Synchronization

/// A type with one instance per session, shared by all of the session's tasks and recipes. The instance must not retain
/// the client.
package protocol SessionLocal: AnyObject, Sendable {
    init()
}

/// Stores the ``SessionLocal`` instances of one session.
package final class SessionLocals: Sendable {
    private let objects = Mutex<[ObjectIdentifier: any SessionLocal]>([:])

    /// Returns the session's instance of `type`, creating it on first use.
    package subscript<Local: SessionLocal>(type: Local.Type) -> Local {
        objects.withLock { objects in
            // SAFETY: Each object is stored under the identifier of its own type, so the cast cannot fail.
            if let known = objects[ObjectIdentifier(type)] { return unsafeDowncast(known, to: Local.self) }
            let new = Local()
            objects[ObjectIdentifier(type)] = new
            return new
        }
    }
}
