// MessagePack in the dialect of gossip (docs/protocol/gossip.md, section 2): the old specification, in which
// texts and bytes are both `raw`. The writer uses only that, always in the shortest form; the reader also
// accepts newer types (str8, bin) and every form of an integer.
//
// The reader neither throws nor allocates; it returns views into its input. After the first error (`ok`,
// `error`) it returns zeros, so check for errors once, at the end. Each length is compared with the rest of
// the input before it is returned, so it is safe to allocate by it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "gossip/node_info.hpp"

namespace p2p::gossip {

/// The type and size of a value, from its first bytes.
struct MsgpackHead {
  enum class Kind : std::uint8_t {
    incomplete,  ///< more bytes are needed
    invalid,     ///< the one byte that is no type (0xc1)
    nil,
    boolean,
    number,    ///< 0 or more
    negative,  ///< `value` in two's complement
    opaque,    ///< a float or an extension: `value` bytes follow
    raw,       ///< `value` bytes follow
    array,     ///< `value` values follow
    map        ///< `value` pairs follow
  };
  Kind kind = Kind::incomplete;
  std::uint8_t size = 0;  ///< bytes of the head itself; if incomplete, the least number needed
  std::uint64_t value = 0;

  [[nodiscard]] std::uint64_t bytes_after() const noexcept {
    return kind == Kind::raw || kind == Kind::opaque ? value : 0;
  }
  [[nodiscard]] std::uint64_t values_after() const noexcept {
    return kind == Kind::map ? 2 * value : kind == Kind::array ? value : 0;
  }
};
[[nodiscard]] MsgpackHead msgpack_head(std::string_view in) noexcept;

class MsgpackReader {
 public:
  /// `in` outlives the reader and all it gives.
  explicit MsgpackReader(std::string_view in) : rest_(in) {}

  // Each reads the next value. nil is read as zero or empty, as Serf agents do.
  [[nodiscard]] bool boolean();
  [[nodiscard]] std::uint64_t number(std::uint64_t limit = std::numeric_limits<std::uint64_t>::max());
  template <class Unsigned>
  [[nodiscard]] Unsigned number_of() {
    return static_cast<Unsigned>(number(std::numeric_limits<Unsigned>::max()));
  }
  [[nodiscard]] std::int64_t integer();
  [[nodiscard]] std::optional<std::string_view> raw_or_nil(std::size_t limit = any_size);
  [[nodiscard]] std::string_view raw(std::size_t limit = any_size) {
    return raw_or_nil(limit).value_or(std::string_view());
  }
  /// The number of values, or pairs, that follow; read them one by one.
  [[nodiscard]] std::uint64_t array(std::uint64_t limit = any_size);
  [[nodiscard]] std::uint64_t map(std::uint64_t limit = any_size);
  /// Skips any value with its contents. Not recursive, so the nesting depth needs no limit.
  void skip();

  [[nodiscard]] MsgpackHead::Kind next() const noexcept { return msgpack_head(rest_).kind; }
  /// Reads bytes outside of values, such as those after a header.
  [[nodiscard]] std::string_view bytes(std::uint64_t size);
  [[nodiscard]] std::string_view rest() const noexcept { return rest_; }

  [[nodiscard]] bool ok() const noexcept { return error_.empty(); }
  [[nodiscard]] std::string_view error() const noexcept { return error_; }
  /// Reports that a well-formed value is invalid. `error` must be a literal.
  void set_error(std::string_view error) noexcept;

 private:
  static constexpr std::size_t any_size = std::numeric_limits<std::size_t>::max();
  MsgpackHead read_head() noexcept;
  std::uint64_t count(MsgpackHead::Kind kind, std::uint64_t limit, std::string_view otherwise) noexcept;

  std::string_view rest_;
  std::string_view error_;
};

/// Reads a map and calls `field(key)` for each pair; it either reads the value and returns true, or returns
/// false for an unknown key, whose value is skipped.
template <class Field>
void read_fields(MsgpackReader& in, Field&& field) {
  for (auto remaining = in.map(); remaining > 0 && in.ok(); --remaining) {
    const std::string_view key = in.raw();
    if (!field(key)) in.skip();
  }
}

class MsgpackWriter {
 public:
  /// Only counts: `size` is what would be written.
  MsgpackWriter() = default;
  /// Appends to `out`, which outlives the writer.
  explicit MsgpackWriter(Bytes& out) : out_(&out) {}

  void nil() { put_byte(0xc0); }
  void boolean(bool value) { put_byte(value ? 0xc3 : 0xc2); }
  void number(std::uint64_t value);
  void integer(std::int64_t value);
  void raw(std::string_view bytes);
  /// nil when empty, as Serf agents write it.
  void raw_or_nil(std::string_view bytes) { bytes.empty() ? nil() : raw(bytes); }
  void array(std::size_t values) { put_count(values, 0x90, 0xdc); }
  void map(std::size_t pairs) { put_count(pairs, 0x80, 0xde); }

  /// `out.key("Node").raw(name)`. Write the keys of a map in alphabetical order, as Serf agents do.
  MsgpackWriter& key(std::string_view name) {
    raw(name);
    return *this;
  }

  /// Writes bytes outside of values, such as a message's type or what follows a header.
  void put_byte(unsigned byte) {
    ++size_;
    if (out_ != nullptr) out_->push_back(static_cast<char>(byte));
  }
  void put(std::string_view bytes) {
    size_ += bytes.size();
    if (out_ != nullptr) out_->append(bytes);
  }
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

 private:
  void put_count(std::size_t count, unsigned fix, unsigned wide);
  void put_big_endian(std::uint64_t value, unsigned bytes);

  Bytes* out_ = nullptr;
  std::size_t size_ = 0;
};

// The address of an Endpoint: 4 or 16 bytes; the port is a separate number. IPv4 addresses mapped into IPv6
// are converted to IPv4, so that each address has one representation.
void write_address(MsgpackWriter& out, const Endpoint& endpoint);
/// nullopt unless `address` has 4 or 16 bytes.
[[nodiscard]] std::optional<Endpoint> make_endpoint(std::string_view address, std::uint16_t port);
/// Like `make_endpoint`, but reports an error to the reader.
[[nodiscard]] Endpoint read_endpoint(MsgpackReader& in, std::string_view address, std::uint16_t port);

}  // namespace p2p::gossip
