import ConclaveCore
import Testing

struct ChecksumTests {
    private static let message = Array("123456789".utf8)

    @Test("CRC-32 gives the standard check value wherever the input is split")
    func crc() {
        for cut in 0...Self.message.count {
            var crc = CRC32()
            let (head, tail) = (Array(Self.message[..<cut]), Array(Self.message[cut...]))
            crc.update(head.span)
            crc.update(tail.span)
            #expect(crc.value == 0xCBF4_3926)
        }
    }

    @Test("The CRC-32 of a stored stat equals the CRC-32 of its fields in big-endian encoding")
    func crcOfStat() {
        var random = SeededRandom(seed: 1)
        for _ in 0..<20 {
            let long = (0..<6).map { _ in Int64(truncatingIfNeeded: random.next()) }
            let short = (0..<3).map { _ in Int32(truncatingIfNeeded: random.next()) }
            var writer = ByteWriter()
            for number in long[..<5] { writer.writeInt64(number) }
            for number in short { writer.writeInt32(number) }
            writer.writeInt64(long[5])
            var (direct, whole) = (CRC32(), CRC32())
            direct.update(
                StoredStat(
                    czxid: Zxid(rawValue: long[0]), mzxid: Zxid(rawValue: long[1]), ctime: long[3], mtime: long[4],
                    version: short[0], childCreates: short[1], aversion: short[2], owner: long[5],
                    pzxid: Zxid(rawValue: long[2])))
            whole.update(writer.bytes.span)
            #expect(direct == whole)
        }
    }

    @Test("CRC-32 and Adler-32 give the same result for a whole buffer as byte by byte, at every length")
    func steps() {
        var random = SeededRandom(seed: 2)
        var (bytes, slowCRC, slowAdler) = ([UInt8](), CRC32(), Adler32())
        for _ in 0..<150 {
            let next = [UInt8(truncatingIfNeeded: random.next())]
            bytes += next
            slowCRC.update(next.span)
            slowAdler.update(next.span)
            var crc = CRC32()
            crc.update(bytes.span)
            let adler = Adler32.checksum(bytes.span)
            #expect(crc == slowCRC && adler == slowAdler.value)
        }
    }

    @Test("Node paths with the same bytes are equal, and paths that differ in any one byte are not")
    func paths() {
        for count in 1...33 {
            let path = NodePath(utf8: (0..<count).map { UInt8($0) })
            #expect(Set([path, NodePath(utf8: path.utf8.map { $0 })]).count == 1)
            for index in 0..<count {
                var other = path.utf8
                other[index] = 99
                #expect(path != NodePath(utf8: other))
            }
        }
    }

    @Test("Adler-32 matches a known value, and does not overflow on a long run of 0xFF bytes")
    func adler() {
        let name = Array("Wikipedia".utf8)
        #expect(Adler32.checksum(name.span) == 0x11E6_0398)
        #expect(Adler32().value == 1)
        let high = [UInt8](repeating: 0xFF, count: 100_000)
        var naive: (low: UInt64, high: UInt64) = (1, 0)
        for byte in high {
            naive.low = (naive.low + UInt64(byte)) % 65521
            naive.high = (naive.high + naive.low) % 65521
        }
        #expect(Adler32.checksum(high.span) == UInt32(naive.high << 16 | naive.low))
    }

    @Test("SHA-1 matches the standard's test vectors")
    func sha1() {
        func hex(_ text: String) -> String {
            SHA1.hash(Array(text.utf8)).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
        #expect(hex("abc") == "a9993e364706816aba3e25717850c26c9cd0d89d")
        #expect(hex("") == "da39a3ee5e6b4b0d3255bfef95601890afd80709")
        #expect(
            hex("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq")
                == "84983e441c3bd26ebaae4aa1f95129e5e54670f1")
    }

    @Test("SHA-256, SHA-384 and SHA-512 match known digests, also when the padding needs an extra block")
    func sha2() {
        func hex(_ bytes: [UInt8]) -> String {
            bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
        let messages = ["", "abc", String(repeating: "a", count: 55), String(repeating: "a", count: 119)].map {
            Array($0.utf8)
        }
        #expect(
            messages.map { hex(SHA2.hash256($0)) } == [
                "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
                "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
                "9f4390f8d30c2dd92ec9f095b65e2b9ae9b0a925a5258e241c9f1e910f734318",
                "31eba51c313a5c08226adf18d4a359cfdfd8d2e816b13f4af952f7ea6584dcfb",
            ])
        #expect(
            messages.map { hex(SHA2.hash384($0)) } == [
                "38b060a751ac96384cd9327eb1b1e36a21fdb71114be07434c0cc7bf63f6e1da274edebfe76f65fbd51ad2f14898b95b",
                "cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed8086072ba1e7cc2358baeca134c825a7",
                "5d91ac7e74e62b5c728904b40f10784d66b7af9cb6302123e48c92f0432ceb8d2a92c02de77dcb29ed75c4b42bde46f4",
                "c2fbb1911d6889e3db556b482236ab82f3c736f00a22c088641a09fdbbca27e3f1e3b6235bad20aee1ca083c76ac590c",
            ])
        #expect(
            messages.map { hex(SHA2.hash512($0)) } == [
                "cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a81a538327af927da3e",
                "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f",
                "b0220c772cbf6c1822e2cb38a437d0e1d58772417a4bbb21c961364f8b6143e05aa6316dca8d1d7b19e16448419076395f6086cb55101fbd6d5497b148e1745f",
                "130396a75cb483f2eee8c56d8a668bb3d2641f5243212c0bee2bd33da096ad9eb8179fe18f9eaacf76e09fae9de4c3f14ba13341e345be05bf76c182cc3468cb",
            ])
    }

    @Test(
        "Base64 encodes the standard's test vectors with the correct padding",
        arguments: [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foobar", "Zm9vYmFy")])
    func base64(plain: String, encoded: String) {
        #expect(Base64.encode(Array(plain.utf8)) == encoded)
        #expect(Base64.decode(encoded) == Array(plain.utf8))
        #expect(Base64.decode(encoded.filter { $0 != "=" }) == Array(plain.utf8))
    }

    @Test(
        "Base64 refuses whitespace, other alphabets, and padding in the wrong place or amount",
        arguments: [
            "Z", "Z===", "Zg=", "Zg===", "Zg=A", "Zm9v=", "Zg==Zg==", "=", "====", "Zm 9v", "Zm9v\n", "Zm-_", "Zé",
        ])
    func invalidBase64(text: String) { #expect(Base64.decode(text) == nil) }
}
