// Batch: a number of machines, or a percentage of the selected ones. In JSON it is `10` or "25%".
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "model/documents/document.hpp"

namespace p2p {

struct Batch {
  std::uint32_t number = 0;
  bool percent = false;
  bool majority = false;  ///< only for the quorum of a broadcast

  /// The number of machines, rounded up and at least `minimum`.
  [[nodiscard]] std::size_t resolve(std::size_t total, std::size_t minimum = 0) const noexcept;
  /// As a limit that may not be exceeded: the number of machines, rounded down.
  [[nodiscard]] std::size_t limit(std::size_t total) const noexcept;

  /// invalid_params, which names `member`.
  [[nodiscard]] static Result<Batch> read(const Value& given, std::string_view member = "batch");
  [[nodiscard]] Value to_value() const;

  bool operator==(const Batch&) const = default;
};

template <>
struct MemberCodec<Batch> {
  static Result<Batch> read(const Value& given, std::string_view member) {
    return Batch::read(given, member);
  }
  static Value write(const Batch& batch) { return batch.to_value(); }
  static constexpr const char* schema = R"({"type": ["integer", "string"]})";
};

}  // namespace p2p
