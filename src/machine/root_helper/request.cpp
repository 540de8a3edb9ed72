#include "root_helper/request.hpp"

namespace p2p::root_helper {
namespace {

constexpr std::string_view magic = "p2proot1";
constexpr char folder_field = 'd', argument_field = 'a', variable_field = 'v';

void append_field(std::string& body, char kind, std::string_view text) {
  body.append(1, kind).append(text).append(1, '\0');
}

/// False when the field is invalid or out of order.
bool add_field(Request& request, char kind, std::string_view text) {
  if (request.folder.empty()) {
    request.folder = text;
    return kind == folder_field && text.starts_with('/');
  }
  if (kind == argument_field && request.variables.empty())
    request.command.emplace_back(text);
  else if (kind == variable_field && is_assignment(text))
    request.variables.emplace_back(text);
  else
    return false;
  return true;
}

void append_item(std::string& list, std::string_view text) {
  list.append(list.empty() ? "" : ", ").append(in_quotes(text));
}

}  // namespace

bool is_assignment(std::string_view text) { return text.contains('=') && !text.starts_with('='); }

std::string encode_request(const Request& request) {
  std::string body;
  append_field(body, folder_field, request.folder);
  for (const std::string& word : request.command) append_field(body, argument_field, word);
  for (const std::string& variable : request.variables) append_field(body, variable_field, variable);
  std::string header(magic);
  for (int shift = 0; shift < 32; shift += 8) header += static_cast<char>(body.size() >> shift);
  return header + body;
}

Outcome<std::size_t> parse_header(std::string_view header) {
  if (header.size() != header_bytes || !header.starts_with(magic))
    return std::unexpected(
        "the command was not run: the request to the root helper has an unknown format; use the p2p_as_root "
        "of the installed package");
  std::size_t size = 0;
  for (std::size_t at = header_bytes; at > magic.size(); --at)
    size = size << 8 | static_cast<unsigned char>(header[at - 1]);
  if (size > max_body_bytes)
    return std::unexpected(
        "the command was not run: its arguments and environment variables exceed 4 MiB; pass the data in a "
        "file instead");
  return size;
}

Outcome<Request> parse_body(std::string_view body) {
  Request request;
  for (std::size_t fields = 0; !body.empty(); ++fields) {
    if (fields == max_fields)
      return std::unexpected(
          "the command was not run: it has too many arguments and environment variables (the limit is about "
          "262,000 in total); pass them in a file instead");
    const std::size_t end = body.find('\0');
    if (end == 0 || end == body.npos || !add_field(request, body[0], body.substr(1, end - 1)))
      return std::unexpected("request: field " + std::to_string(fields + 1) + " is invalid");
    body.remove_prefix(end + 1);
  }
  if (request.command.empty()) return std::unexpected("request: no command");
  return request;
}

std::string in_quotes(std::string_view text) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\')
      out += {'\\', c};
    else if (byte < ' ' || byte > '~')
      out += {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
    else
      out += c;
  }
  return out + '"';
}

std::string describe(const Request& request) {
  std::string words, names;
  for (const std::string& word : request.command) append_item(words, word);
  for (const std::string_view variable : request.variables)
    append_item(names, variable.substr(0, variable.find('=')));
  return '[' + words + "] in " + in_quotes(request.folder) + " with the variables [" + names + ']';
}

}  // namespace p2p::root_helper
