// The rows of GET /cluster/services/{name}, one for each copy of a service, and their totals.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

/// The row for what `node` has reported about its copy. The report is outside input: a member of the wrong type becomes
/// null, and long texts and lists are cut and end with "...". Without a report, status and health are "unknown".
[[nodiscard]] Value copy_row(const std::string& node, const Value& report);

/// Sorts rows so that the copies that need attention come first, and then by node.
void sort_copies(Array& rows);

/// Adds up the rows of one service.
class CopyTotals {
 public:
  /// The worst one first.
  static constexpr std::array<std::string_view, 5> health_states{"unhealthy", "warning", "unknown",
                                                                 "unchecked", "healthy"};

  void add(const Value& row);
  /// A row of GET /cluster/services.
  [[nodiscard]] Value row(const std::string& name) const;

 private:
  std::string status_ = "unknown";
  std::int64_t copies_ = 0, running_ = 0, sharing_ = 0, counted_ = 0, calls_ = 0, errors_ = 0;
  bool is_program_ = false;
  std::array<std::int64_t, health_states.size()> by_health_{};
};

}  // namespace p2p
