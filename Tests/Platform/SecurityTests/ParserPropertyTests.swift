import ConclaveTLS
import Foundation
import TestLanes
import Testing

@Suite("Properties of the parsers of untrusted input", .aside)
struct ParserPropertyTests {
    @Test(
        "Each parser's invariants hold for the fuzzer's seed files and for mutations of them",
        arguments: FuzzedParser.allCases)
    func mutated(_ parser: FuzzedParser) throws {
        let folder = seeds(parser.rawValue)
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        #expect(!names.isEmpty)
        for name in names {
            let seed = try StoreFile.read("\(folder)/\(name)")
            for bytes in [seed]
                + mutations(of: seed, count: parser == .jks ? effort(10, full: 40) : effort(100, full: 300))
            {
                #expect(parser.check(bytes) == nil, "\(name): \(bytes)")
            }
        }
    }
}
