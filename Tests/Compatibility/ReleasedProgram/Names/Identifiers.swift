import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameIdentifiers() {
    let _: [any Hashable.Type] = [SequentialIDs.Form.self]
    let _: [any Sendable.Type] = [SequentialIDs.self, SequentialIDs.Form.self]
}

@available(*, deprecated)
func useSequentialIDs() async throws {
    var it = SequentialIDs(
        value() as ZooKeeperClient, at: value() as String, form: value() as SequentialIDs.Form, acl: value() as [ACL])
    it = SequentialIDs(value() as ZooKeeperClient, at: "a", form: value() as SequentialIDs.Form, acl: .open)
    it = SequentialIDs(value() as ZooKeeperClient, at: "a")
    do throws(ZooKeeperError) {
        let _: Int64 = try await it.next()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useSequentialIDsForm() {
    let it: SequentialIDs.Form = value()
    let _: [SequentialIDs.Form] = [
        .sequentialNodes(kept: value() as Bool), .sequentialNodes(kept: true), .sequentialNodes(),
        .blocks(of: value() as Int), .blocks(of: 1),
    ]
    switch it {
    case .sequentialNodes(let part):
        let _: Bool = part
    case .blocks(let part):
        let _: Int = part
    }
}
