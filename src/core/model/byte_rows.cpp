#include "model/byte_rows.hpp"

#include <charconv>

#include "base/json/json.hpp"

namespace p2p {
namespace {

/// Inside a JSON string the quotes would be escaped, so only the member itself can end a line like this.
std::size_t announced_size(std::string_view line) noexcept {
  constexpr std::string_view member = R"(,"size":)";
  if (!line.ends_with('}')) return 0;
  line.remove_suffix(1);
  const std::size_t digits = line.find_last_not_of("0123456789") + 1;  // npos + 1 is 0
  std::size_t size = 0;
  if (line.substr(0, digits).ends_with(member))
    std::from_chars(line.data() + digits, line.data() + line.size(), size);
  return size;
}

}  // namespace

std::optional<ByteRow> first_byte_row(std::string_view text) noexcept {
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view line = text.substr(0, end), rest = text.substr(end + 1);
  const std::size_t size = announced_size(line);
  if (size > rest.size()) return std::nullopt;
  return ByteRow{line, rest.substr(0, size)};
}

void append_byte_row(Value members, std::string_view bytes, std::string& out) {
  json::write(members.set("size", bytes.size()), out);
  out.append(1, '\n').append(bytes);
}

}  // namespace p2p
