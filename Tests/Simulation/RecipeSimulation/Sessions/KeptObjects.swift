/// Keeps the recipe objects that have state, such as queues and id generators. A service creates them once and reuses
/// them.
///
/// Like ``ClientProcess``, this class is used only by the thread that runs the simulation.
final class KeptObjects: @unchecked Sendable {
    // These dictionaries are never iterated, so their order cannot affect the run.
    private var shared: [String: AnyObject] = [:]
    private var idle: [String: [AnyObject]] = [:]

    /// The one object that all tasks use at a path.
    func object<Object: AnyObject>(at path: String, _ make: () -> Object) -> Object {
        let object = shared[path] as? Object ?? make()
        shared[path] = object
        return object
    }

    /// An object that no other task uses until it is given back.
    func borrow<Object: AnyObject>(at path: String, _ make: () -> Object) -> Object {
        idle[path]?.popLast() as? Object ?? make()
    }

    func giveBack(_ object: AnyObject, at path: String) { idle[path, default: []].append(object) }
}
