import ClusterSimulation
import ConclaveCore
import ConclaveWire

/// Translates wire requests and replies into the terms of the tree model.
enum WireForm {
    typealias Model = TreeModel<[UInt8]>

    /// Returns the request in the terms of the model, or `nil` if the model does not cover it.
    static func tree(_ request: ClientRequest) -> Model.Request? {
        switch request {
        case .create(let create):
            // Bit 0: ephemeral, bit 1: sequential; 4 is a container, which the model takes for a persistent node.
            return .create(
                create.path.text, value: create.data ?? [], isEphemeral: create.flags == 1 || create.flags == 3,
                isSequential: create.flags == 2 || create.flags == 3)
        case .delete(let path, let version): return .delete(path.text, version: version)
        case .setData(let path, let data, let version): return .set(path.text, value: data ?? [], version: version)
        case .check(let path, let version): return .check(path.text, version: version)
        case .multi(let parts): return .multi(parts.compactMap(tree))
        case .multiRead(let parts):
            return .bundle(
                parts.compactMap { part in
                    if case .getChildren(let path, _) = part { .children(path.text) } else { tree(part) }
                })
        case .exists(let path, _), .watchEarly(let path): return .exists(path.text)
        case .getData(let path, _): return .get(path.text)
        // The answer has no stat, just like a list of children in a bundle.
        case .getChildren(let path, _): return .bundle([.children(path.text)])
        case .getChildren2(let path, _, nil): return .children(path.text)
        // The listed children are not compared with the model. The grants that result from them are checked instead.
        case .getChildren2(let path, _, _): return .exists(path.text)
        case .sync(let path): return .sync(path.text)
        case .getACL, .setACL, .ping, .reconfig, .checkWatches, .removeWatches, .auth, .sasl, .setWatches,
            .getEphemerals,
            .getAllChildrenNumber, .addWatch, .whoAmI, .closeSession:
            return nil
        }
    }

    /// Returns the watch that a read sets, if any.
    static func watch(_ request: ClientRequest) -> TreeWatchKey? {
        switch request {
        case .exists(let path, watch: true), .watchEarly(let path), .getData(let path, watch: true):
            TreeWatchKey(path: path.text, isOnChildren: false)
        case .getChildren(let path, watch: true), .getChildren2(let path, watch: true, _):
            TreeWatchKey(path: path.text, isOnChildren: true)
        default: nil
        }
    }

    static func response(_ body: ReplyBody, to request: Model.Request) -> Model.Response {
        if case .sync = request { return .done }
        if case .exists = request, case .children(_, let stat) = body { return .stat(facts(stat)) }
        return switch body {
        case .path(let path), .created(let path, _): .created(path)
        case .stat(let stat): .stat(facts(stat))
        case .data(let data, let stat): .data(data ?? [], facts(stat))
        case .names(let names): .multi([.children(names.sorted(), nil)])
        case .children(let names, let stat): .children(names.sorted(), facts(stat))
        case .multi(let results): .multi(results.map(response))
        default: .done
        }
    }

    private static func response(_ result: MultiResult) -> Model.Response {
        switch result {
        case .created(let path, _): .created(path)
        case .dataSet(let stat): .stat(facts(stat))
        case .failed(let code): .error(code.rawValue)
        case .data(let data, let stat): .data(data ?? [], facts(stat))
        case .children(let names): .children(names.sorted(), nil)
        case .deleted, .checked: .done
        }
    }

    /// Converts a stat. The stat of a container has a special owner that is not a session.
    private static func facts(_ stat: Stat) -> TreeStat {
        var facts = TreeStat(stat)
        if facts.owner.rawValue == Int64.min { facts.owner = .none }
        return facts
    }
}
