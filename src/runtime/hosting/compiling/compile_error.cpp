#include "hosting/compiling/compile_error.hpp"

#include <charconv>
#include <optional>
#include <vector>

namespace p2p {
namespace {

struct SourcePosition {
  std::string_view file;
  int line = 0, column = 0;
};
struct Diagnostic {
  SourcePosition place;
  std::string_view kind, message;  // "error", "fatal error", "note", "warning"
};

std::vector<std::string_view> message_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    const auto end = text.find('\n');
    lines.push_back(text.substr(0, end));
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
  }
  return lines;
}

/// Removes ":12" from the end of `text` and returns the number; 0 when there is none.
int parse_trailing_number(std::string_view& text) {
  const auto colon = text.rfind(':');
  int number = 0;
  if (colon == text.npos) return 0;
  const char* end = text.data() + text.size();
  const auto read = std::from_chars(text.data() + colon + 1, end, number);
  if (read.ec != std::errc{} || read.ptr != end || number <= 0) return 0;
  text = text.substr(0, colon);
  return number;
}

/// "a/b.cpp:12:5", "a/b.cpp:12", "ld.lld-19".
SourcePosition position_in(std::string_view text) {
  SourcePosition place;
  const int last = parse_trailing_number(text);
  const int before = last > 0 ? parse_trailing_number(text) : 0;
  place.file = text;
  place.line = before > 0 ? before : last;
  place.column = before > 0 ? last : 0;
  return place;
}

/// Parses "FILE:LINE: error: MESSAGE". Quoted source lines may contain the same words, but follow a bar.
std::optional<Diagnostic> parse(std::string_view line) {
  for (const std::string_view kind : {"fatal error", "error", "note", "warning"}) {
    const std::string mark = ": " + std::string(kind) + ": ";
    const auto at = line.find(mark);
    if (at == line.npos || line.substr(0, at).find(" | ") != line.npos) continue;
    return Diagnostic{position_in(line.substr(0, at)), kind, line.substr(at + mark.size())};
  }
  return std::nullopt;
}

/// Recognises positions in the author's folder, and makes their paths relative to the services folder.
class OwnFiles {
 public:
  OwnFiles(std::string_view folder, std::string_view services_dir)
      : begin_(std::string(folder) + '/'), prefix_(services_dir) {
    if (!prefix_.ends_with('/')) prefix_ += '/';
  }

  [[nodiscard]] bool is_own(SourcePosition& place) const {
    if (place.file.starts_with(prefix_)) place.file.remove_prefix(prefix_.size());
    if (place.file.starts_with("./")) place.file.remove_prefix(2);
    return place.file.starts_with(begin_) && place.line > 0;
  }

 private:
  std::string begin_, prefix_;
};

/// "In file included from my_service/main.cpp:3:"
std::optional<SourcePosition> included_from(std::string_view line) {
  constexpr std::string_view words = "In file included from ";
  if (!line.starts_with(words)) return std::nullopt;
  line.remove_prefix(words.size());
  if (line.ends_with(':')) line.remove_suffix(1);
  return position_in(line);
}

/// The linker's ">>> referenced by main.cpp:7 (/services/my_service/main.cpp:7)"; without debug information only
/// ">>> referenced by main.cpp".
std::optional<SourcePosition> place_after(std::string_view words, std::string_view line) {
  if (!line.starts_with(words)) return std::nullopt;
  line.remove_prefix(words.size());
  const auto open = line.find('(');
  if (open == line.npos || !line.ends_with(')')) return position_in(line);
  return position_in(line.substr(open + 1, line.size() - open - 2));
}

/// The position in the author's files that belongs to the error in line `at`: in a note or reference after
/// it, otherwise the #include before it.
std::optional<SourcePosition> own_position(const std::vector<std::string_view>& lines, std::size_t at,
                                           const OwnFiles& own_files) {
  for (std::size_t i = at + 1; i < lines.size(); ++i) {
    if (auto place = place_after(">>> referenced by ", lines[i]); place && own_files.is_own(*place))
      return place;
    auto next = parse(lines[i]);
    if (next && next->kind != "note") break;
    if (next && own_files.is_own(next->place)) return next->place;
  }
  for (std::size_t i = at; i-- > 0;) {
    auto place = included_from(lines[i]);
    if (!place) break;
    if (own_files.is_own(*place)) return place;
  }
  return std::nullopt;
}

/// The text between `begin` and `end`; empty when they are not found.
std::string_view between(std::string_view text, std::string_view begin, std::string_view end) {
  const auto from = text.find(begin);
  if (from == text.npos) return {};
  text.remove_prefix(from + begin.size());
  const auto to = text.rfind(end);
  return to == text.npos ? std::string_view{} : text.substr(0, to);
}

/// Turns "Reply, 1, void *", the template arguments of a check in the SDK, into "field 2 of Reply, void *".
std::string field_in_words(std::string_view arguments) {
  const auto first = arguments.find(", "), second = arguments.find(", ", first + 2);
  int index = 0;
  if (first == arguments.npos || second == arguments.npos) return {};
  const std::string_view number = arguments.substr(first + 2, second - first - 2);
  std::from_chars(number.data(), number.data() + number.size(), index);
  return "field " + std::to_string(index + 1) + " of " + std::string(arguments.substr(0, first)) + ", " +
         std::string(arguments.substr(second + 2));
}

/// For a failed static_assert, its message without the condition; for type checks of the SDK also the type.
std::string readable_message(std::string_view message, const std::vector<std::string_view>& lines,
                             std::size_t at) {
  constexpr std::string_view failed = "static assertion failed";
  const auto sentence = message.find("': ");
  if (!message.starts_with(failed) || sentence == message.npos) return std::string(message);
  std::string words(message.substr(sentence + 3));
  if (!words.starts_with("p2p: ")) return words;
  words.erase(0, 5);
  std::string type(between(message.substr(0, sentence), "is_sendable<", ">()"));
  for (std::size_t i = at + 1; i < lines.size() && words.starts_with("this field"); ++i)
    if (const auto found = between(lines[i], "SendableField<", ">' requested here"); !found.empty()) {
      type = field_in_words(found);
      break;
    }
  return type.empty() ? words : words + ": " + type;
}

std::string text_of_place(const SourcePosition& place) {
  return std::string(place.file) + (place.line > 0 ? ':' + std::to_string(place.line) : "");
}

/// The linker's "duplicate symbol" in line `at`, with both places. A function in a header is defined once for each
/// source that includes it.
std::optional<FailureReason> duplicate_symbol(const std::vector<std::string_view>& lines, std::size_t at,
                                              std::string_view message, const OwnFiles& own_files) {
  if (!message.starts_with("duplicate symbol: ")) return std::nullopt;
  std::vector<SourcePosition> places;
  for (std::size_t i = at + 1; i < lines.size() && lines[i].starts_with(">>> "); ++i)
    if (auto place = place_after(">>> defined at ", lines[i])) {
      (void)own_files.is_own(*place);  // shortens its path
      places.push_back(*place);
    }
  if (places.size() < 2) return std::nullopt;
  if (own_files.is_own(places[1]) && !own_files.is_own(places[0])) std::swap(places[0], places[1]);
  const std::string first = text_of_place(places[0]), second = text_of_place(places[1]);
  FailureReason reason{"compile", std::string(message), {}, 0, 0, {}};
  if (own_files.is_own(places[0])) {
    reason.file = places[0].file;
    reason.line = places[0].line;
    reason.message += first == second ? "" : ", also defined in " + second;
  } else {
    reason.message += ", defined in " + first + (first == second ? "" : " and in " + second);
  }
  reason.message += first == second
                        ? ", in a file that several sources include; write `inline` before the definition"
                        : "; remove or rename one of the two definitions";
  return reason;
}

}  // namespace

FailureReason compile_error(std::string_view output, std::string_view folder, std::string_view services_dir) {
  FailureReason reason{"compile", {}, {}, 0, 0, {}};
  const std::vector<std::string_view> lines = message_lines(output);
  const OwnFiles own_files(folder, services_dir);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    auto found = parse(lines[i]);
    if (!found || found->kind == "note" || found->kind == "warning") continue;
    if (auto duplicate = duplicate_symbol(lines, i, found->message, own_files)) return *std::move(duplicate);
    reason.message = readable_message(found->message, lines, i);
    std::optional<SourcePosition> place = found->place;
    if (!own_files.is_own(*place)) place = own_position(lines, i, own_files);
    if (!place) return reason;
    reason.file = place->file;
    reason.line = place->line;
    reason.column = place->column;
    return reason;
  }
  return reason;
}

std::vector<FailureReason> compile_warnings(std::string_view output, std::string_view folder,
                                            std::string_view services_dir) {
  std::vector<FailureReason> warnings;
  const OwnFiles own_files(folder, services_dir);
  for (const std::string_view line : message_lines(output)) {
    auto found = parse(line);
    if (!found || found->kind != "warning" || !own_files.is_own(found->place)) continue;
    warnings.push_back({"compile",
                        std::string(found->message),
                        std::string(found->place.file),
                        found->place.line,
                        found->place.column,
                        {}});
  }
  return warnings;
}

bool lacks_header(const FailureReason& reason) {
  return reason.step == "compile" && reason.message.ends_with("file not found");
}

}  // namespace p2p
