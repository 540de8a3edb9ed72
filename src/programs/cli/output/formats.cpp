#include "cli/output/formats.hpp"

#include "base/json/json.hpp"
#include "base/text/direction_marks.hpp"
#include "base/text/lower_case.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {
namespace {

void indent(std::string& text, std::size_t depth) { text.append(2 * depth, ' '); }

void write_pretty(const Value& value, std::size_t depth, std::string& text) {
  if (value.size() == 0 || !(value.is_array() || value.is_object())) return json::write(value, text);
  text += value.is_array() ? "[\n" : "{\n";
  for (std::size_t i = 0; i < value.size(); ++i) {
    indent(text, depth + 1);
    if (value.is_object()) {
      json::write_string(value.as_object()[i].first, text);
      text += ": ";
    }
    write_pretty(value.is_array() ? value[i] : value.as_object()[i].second, depth + 1, text);
    text += i + 1 < value.size() ? ",\n" : "\n";
  }
  indent(text, depth);
  text += value.is_array() ? ']' : '}';
}

/// Whether YAML 1.1 and 1.2 read `text` without quotes as that string: it starts with a letter, consists of
/// letters, digits and - _ . / and spaces, and is not a keyword such as true or null.
bool is_plain(std::string_view text) {
  if (text.empty() || text.size() > 80) return false;
  std::string small;
  for (const char c : text) {
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    const bool later = (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.' || c == '/' || c == ' ';
    if (!letter && (small.empty() || !later)) return false;
    small += lower_case(c);
  }
  if (small.back() == ' ') return false;
  for (const char* word : {"null", "true", "false", "yes", "no", "on", "off", "y", "n"})
    if (small == word) return false;
  return true;
}

/// YAML parsers refuse U+FFFE and U+FFFF.
std::string escape_for_yaml(std::string text) {
  constexpr std::pair<std::string_view, std::string_view> escapes[] = {{"\xef\xbf\xbe", "\\ufffe"},
                                                                       {"\xef\xbf\xbf", "\\uffff"}};
  for (const auto& [raw, escaped] : escapes) {
    std::string replaced;
    std::size_t done = 0;
    for (std::size_t at = text.find(raw); at != text.npos; at = text.find(raw, done)) {
      replaced.append(text, done, at - done).append(escaped);
      done = at + raw.size();
    }
    if (done > 0) text = replaced.append(text, done);
  }
  return text;
}

void write_scalar(const Value& value, std::string& text) {
  if (value.is_string() && is_plain(value.as_string())) {
    text += value.as_string();
  } else if (value.kind() == Value::Kind::real) {
    std::string number = json::dump(value);
    if (!number.contains('.')) number.insert(number.find('e'), ".0");  // YAML 1.1 reads 1e+05 as a string
    text += number;
  } else if (value.is_string()) {
    text += escape_for_yaml(escape_json_controls(json::dump(value)));
  } else {
    json::write(value, text);  // a JSON scalar, [] and {} are YAML
  }
}

bool is_block(const Value& value) { return (value.is_array() || value.is_object()) && value.size() > 0; }

void write_yaml(const Value& value, std::size_t depth, bool after_dash, std::string& text) {
  if (!is_block(value)) {
    write_scalar(value, text);
    text += '\n';
    return;
  }
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (i > 0 || !after_dash) indent(text, depth);
    if (value.is_array()) {
      text += "- ";
      write_yaml(value[i], depth + 1, true, text);
      continue;
    }
    const auto& [name, member] = value.as_object()[i];
    write_scalar(Value(name), text);
    text += is_block(member) ? ":\n" : ": ";
    write_yaml(member, depth + 1, false, text);
  }
}

}  // namespace

std::optional<OutputFormat> parse_output_format(std::string_view word) {
  if (word == "table") return OutputFormat::table;
  if (word == "wide") return OutputFormat::wide;
  if (word == "json") return OutputFormat::json;
  if (word == "yaml") return OutputFormat::yaml;
  if (word == "ndjson") return OutputFormat::ndjson;
  if (word == "name") return OutputFormat::name;
  if (word == "csv") return OutputFormat::csv;
  return std::nullopt;
}

bool is_machine_readable(OutputFormat output) noexcept {
  return output == OutputFormat::json || output == OutputFormat::yaml || output == OutputFormat::ndjson;
}

std::string escape_json_controls(std::string json) {
  if (json.contains('\xe2')) json = escape_direction_controls(json);
  constexpr char del = '\x7f', lead = '\xc2';  // U+0080 to U+00BF are `lead` and the byte of that value
  if (!json.contains(del) && !json.contains(lead)) return json;
  constexpr std::string_view hex = "0123456789abcdef";
  std::string escaped;
  escaped.reserve(json.size());
  for (std::size_t at = 0; at < json.size(); ++at) {
    const bool is_c1 = json[at] == lead && (static_cast<unsigned char>(json[at + 1]) & 0xe0U) == 0x80U;
    if (is_c1 || json[at] == del) {
      const auto code = static_cast<unsigned char>(json[is_c1 ? ++at : at]);
      escaped.append("\\u00").append({hex[code >> 4U], hex[code & 0xfU]});
    } else {
      escaped += json[at];
    }
  }
  return escaped;
}

std::string pretty_json(const Value& value) {
  std::string text;
  write_pretty(value, 0, text);
  return escape_json_controls(std::move(text));
}

std::string yaml(const Value& value) {
  std::string text;
  write_yaml(value, 0, false, text);
  return text;
}

void print_document(Terminal& terminal, OutputFormat output, const Value& document) {
  if (output == OutputFormat::yaml) return terminal.out(yaml(document));
  const bool pretty = output != OutputFormat::ndjson && terminal.info().out_is_terminal;
  terminal.out((pretty ? pretty_json(document) : escape_json_controls(json::dump(document))) + '\n');
}

}  // namespace p2p
