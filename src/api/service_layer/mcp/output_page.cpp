#include "service_layer/mcp/output_page.hpp"

#include <charconv>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "service_layer/mcp/result_size.hpp"

namespace p2p::mcp {

OutputPage::OutputPage(Value cursor) : position_(cursor.is_null() ? Value(0) : std::move(cursor)) {
  if (!position_.is_string()) return;
  const std::string text = position_.as_string();
  const char* const end = text.data() + text.size();
  std::int64_t position = 0;
  std::size_t offset = 0;
  const char* const colon = std::from_chars(text.data(), end, position).ptr;
  if (position <= 0 || *colon != ':' || std::from_chars(colon + 1, end, offset).ptr != end || offset == 0)
    return;
  position_ = position;
  offset_ = offset;
}

Value OutputPage::after() const { return offset_ > 0 ? Value(position_.as_int() - 1) : position_; }

Value OutputPage::next() const {
  return offset_ > 0 ? Value(fmt::format("{}:{}", position_.as_int(), offset_)) : position_;
}

bool OutputPage::add(const Value& response) {
  for (const Value& row : response["output"].as_array())
    if (!add_row(row)) return false;
  position_ = response["next"];
  offset_ = 0;
  return true;
}

bool OutputPage::add_row(Value row) {
  const auto line = row["text"].get<std::string>();
  // The job may have dropped the line since the previous page.
  const bool is_resumed =
      row["position"] == position_ && row["dropped"].is_null() && is_character_start(line, offset_);
  const std::size_t start = is_resumed ? offset_ : 0;
  std::string_view text = std::string_view(line).substr(start);
  const std::size_t size = json::dump(row.set("text", text)).size() + 1;
  const bool fits = bytes_ + size <= max_page_bytes;
  if (!fits && !rows_.empty()) return false;
  if (!fits) {
    row.set("text", "").set("continues", true);
    text = fitting_prefix(text, max_page_bytes - json::dump(row).size() - 2);
    row.set("text", text);
  }
  position_ = row["position"];
  offset_ = fits ? 0 : start + text.size();
  bytes_ += size;
  rows_.push_back(std::move(row));
  return fits;
}

}  // namespace p2p::mcp
