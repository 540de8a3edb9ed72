// NotifyTable: its text. Releases 1.4.0 and 1.5.0 have stored a receiver with `format` or `skip_watched` in `extended_receivers`,
// with a stand-in for it in `receivers`.
#include <algorithm>

#include "fleet/table_document.hpp"
#include "notify/notify_table.hpp"

namespace p2p {
namespace {

/// The row itself if it has no new options.
Value stand_in_receiver(const Value& row) {
  if (!row.is_object()) return row;
  Value plain = row;
  std::erase_if(plain.make_object(),
                [](const Member& each) { return each.first == "format" || each.first == "skip_watched"; });
  const Value& format = row["format"];
  if (format.is_null() || format == Value("ntfy") || format == Value("get")) return plain;
  return plain.set("url", "").set("runbook", "format-needs-release-1-4");
}

/// An extended row is obsolete if its stand-in has been changed or removed.
Value with_extended_receivers(const Value& stored) {
  Array rows = stored["receivers"].as_array();
  for (const Value& row : stored["extended_receivers"].as_array())
    std::ranges::replace(rows, stand_in_receiver(row), row);
  Value table = stored;
  std::erase_if(table.make_object(), [](const Member& each) { return each.first == "extended_receivers"; });
  return table.set("receivers", std::move(rows));
}

}  // namespace

std::string NotifyTable::serialise() const { return json::dump(to_stored(*this)); }

Result<NotifyTable> NotifyTable::parse(std::string_view text) {
  const Value stored = json::parse(text).value_or(Value());
  const bool is_extended = stored["receivers"].is_array() && stored["extended_receivers"].is_array();
  if (!is_extended && !stored["extended_receivers"].is_null())
    return fail(Errc::parse_error, "the table is damaged");
  const std::string whole = is_extended ? json::dump(with_extended_receivers(stored)) : std::string(text);
  NotifyTable table;
  if (auto read = TableDocument::of<NotifyTable>().parse(whole, {}, &table); !read) return fail(read.error());
  return table;
}

}  // namespace p2p
