#include "records/paging/merged_rows.hpp"

#include <algorithm>
#include <iterator>

namespace p2p {

bool MergedRows::comes_before(const std::string& node, const Value& row, const Row& other) const {
  const int which = order_.compare(row, other.value);
  return which != 0 ? which < 0 : node < other.node;
}

void MergedRows::add(const std::string& node, Array rows, bool has_more) {
  if (has_more && !rows.empty() && (!last_ || comes_before(node, rows.back(), *last_)))
    last_ = Row{node, rows.back()};
  merge(node, std::move(rows));
  if (!last_) return;
  const Row& last = *last_;
  has_more_ = true;
  rows_.erase(
      std::ranges::find_if(rows_, [&](const Row& row) { return comes_before(last.node, last.value, row); }),
      rows_.end());
}

void MergedRows::merge(const std::string& node, Array rows) {
  if (rows.size() >= limit_) has_more_ = true;
  if (rows_.size() == limit_) {  // most rows of many nodes end here
    const auto late =
        std::ranges::find_if(rows, [&](const Value& row) { return !comes_before(node, row, rows_.back()); });
    if (late != rows.end()) has_more_ = true;
    rows.erase(late, rows.end());
    if (rows.empty()) return;
  }
  std::vector<Row> merged;
  merged.reserve(rows_.size() + rows.size());
  auto old = rows_.begin();
  for (Value& value : rows) {
    Row row{node, std::move(value)};
    while (old != rows_.end() && comes_before(old->node, old->value, row))
      merged.push_back(std::move(*old++));
    merged.push_back(std::move(row));
  }
  std::move(old, rows_.end(), std::back_inserter(merged));
  rows_ = std::move(merged);
  if (rows_.size() <= limit_) return;
  rows_.resize(limit_);
  has_more_ = true;
}

std::optional<PageEnd> MergedRows::end() const {
  if (!has_more_ || rows_.empty()) return std::nullopt;
  const Row& last = rows_.back();
  const Value& position = last.value["position"];
  return PageEnd{.key = order_.key_of(last.value),
                 .node = last.node,
                 .position = position.is_string() ? position.as_string() : std::string()};
}

Array MergedRows::take() {
  Array values;
  for (Row& row : rows_) values.push_back(std::move(row.value));
  return values;
}

}  // namespace p2p
