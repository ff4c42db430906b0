import Synchronization

/// An object of which each session has one, shared by all its tasks and recipes. It must not keep the client.
package protocol SessionLocal: AnyObject, Sendable {
    init()
}

/// The ``SessionLocal``s of a session.
package final class SessionLocals: Sendable {
    private let objects = Mutex<[ObjectIdentifier: any SessionLocal]>([:])

    /// The one of a type; it is made when it is first asked for.
    package subscript<Local: SessionLocal>(type: Local.Type) -> Local {
        objects.withLock { objects in
            // SAFETY: It is kept under its type.
            if let known = objects[ObjectIdentifier(type)] { return unsafeDowncast(known, to: Local.self) }
            let new = Local()
            objects[ObjectIdentifier(type)] = new
            return new
        }
    }
}
