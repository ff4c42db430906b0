import Recipes

func addCaches(to table: Table) {
    let filled: Arrangement = { try await $0.client.session.ensurePath($0.path + "/child") }
    let isAdded: @Sendable (CacheChange) -> Bool = { if case .added = $0 { true } else { false } }

    let node = table.recipe("NodeCache") { NodeCache($0.client, at: $0.path) }
    node.row("ready(timeout:)", .wait, given: filled) {
        try await $0.ready(timeout: $1.timeout)
        try check($0.node != nil)
    }
    node.row("changes", .wait, given: filled, blocked: absent) { it, _ in try await follow(it.changes, until: isAdded) }
    node.row("close()", .immediate) { cache, _ in await cache.close() }

    let children = table.recipe("ChildrenCache") { ChildrenCache($0.client, at: $0.path) }
    children.row("ready(timeout:)", .wait, given: filled) {
        try await $0.ready(timeout: $1.timeout)
        try check($0.count == 1)
    }
    children.row("changes", .wait, given: filled, blocked: absent) { it, _ in
        try await follow(it.changes, until: isAdded)
    }
    children.row("close()", .immediate) { cache, _ in await cache.close() }

    let subtree = table.recipe("SubtreeCache") { SubtreeCache($0.client, at: $0.path) }
    subtree.row("ready(timeout:)", .wait, given: filled) {
        try await $0.ready(timeout: $1.timeout)
        try check($0.count == 2)
    }
    subtree.row("changes", .wait, given: filled, blocked: absent) { it, _ in
        try await follow(it.changes, until: isAdded)
    }
    subtree.row("close()", .immediate) { cache, _ in await cache.close() }
}
