import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Short spellings for the tests of embedded ensembles, in which each letter is a host.
enum Embedded {
    static func entry(_ host: Character) -> PeerAddress { PeerAddress(host: String(host), port: 2181) }

    static func member(_ id: Int64, _ host: Character) -> EnsembleMember {
        EnsembleMember(id: ServerID(rawValue: id), entry: entry(host))
    }

    static func desired(_ hosts: String, own: Character? = nil) -> DesiredMembers {
        DesiredMembers(hosts.map(entry), own: own.map(entry))
    }

    /// Returns the list in which each host's id is its position, counted from 1. A dash is an id that is not in use.
    static func list(_ hosts: String, version: Int64 = 0, retired: Int64? = nil) throws -> EnsembleConfiguration {
        let members = zip(1..., hosts).filter { $0.1 != "-" }.map { member($0.0, $0.1) }
        var list = try EnsembleConfiguration(members: members, version: version)
        list.highestRetiredID = retired.map(ServerID.init(rawValue:))
        return list
    }

    /// Returns the report of a server that leads or follows.
    static func report(_ id: Int64, _ host: Character, wants hosts: String, _ list: EnsembleConfiguration)
        -> MemberReport
    {
        var report = MemberReport(server: member(id, host), desired: desired(hosts).entries, list: list)
        (report.clusterID, report.isSettled) = (ClusterID(rawValue: 7), true)
        return report
    }

    /// Returns the bytes with a few of them changed, inserted or removed.
    static func mutated(_ bytes: [UInt8], using random: inout SeededRandom) -> [UInt8] {
        var bytes = bytes
        let alphabet = Array("0123456789-:;=#,[]| \n".utf8) + [0, 0x7F, 0xFF]
        for _ in 0..<Int.random(in: 1...3, using: &random) {
            let index = Int.random(in: bytes.indices, using: &random)
            let byte = alphabet[Int.random(in: alphabet.indices, using: &random)]
            switch Int.random(in: 0..<3, using: &random) {
            case 0: bytes[index] = byte
            case 1: bytes.insert(byte, at: index)
            default: bytes.remove(at: index)
            }
        }
        return bytes
    }
}
