#include "net/http/http_head_rules.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>

#include "net/impl/head_grammar.hpp"

namespace p2p {

HttpHeadScanner::State HttpHeadScanner::refuse(Errc code, std::string_view detail) {
  refusal_ = {code, detail};
  return State::refused;
}

/// The length of a line is checked first, with its carriage return if there is one, so that the result does
/// not depend on how the bytes were split into reads.
std::optional<HttpHeadScanner::State> HttpHeadScanner::check_length(std::size_t size) {
  if (line_begin_ == 0 && size > limits_->request_line + 1)
    return refuse(Errc::uri_too_long, "request line too long");
  if (line_begin_ != 0 && size > limits_->header_line + 1)
    return refuse(Errc::headers_too_large, "header too long");
  return std::nullopt;
}

HttpHeadScanner::State HttpHeadScanner::need_more(std::string_view bytes) {
  searched_ = bytes.size();
  return check_length(bytes.size() - line_begin_).value_or(State::more);
}

/// Checks one line without its line feed; nullopt while the head continues.
std::optional<HttpHeadScanner::State> HttpHeadScanner::check_line(std::string_view text) {
  if (auto refused = check_length(text.size())) return refused;
  if (text.empty() || text.back() != '\r')
    return refuse(Errc::invalid_request, "line feed without carriage return");
  text.remove_suffix(1);
  if (line_begin_ == 0) {
    if (text.empty()) return refuse(Errc::invalid_request, "blank line before the request");
    headers_begin_ = text.size() + 2;
    return std::nullopt;
  }
  if (text.empty()) return State::complete;
  if (text.front() == ' ' || text.front() == '\t') return refuse(Errc::invalid_request, "folded header");
  if (++header_count_ > limits_->header_count) return refuse(Errc::headers_too_large, "too many headers");
  if (line_begin_ + text.size() + 2 - headers_begin_ > limits_->headers) {
    return refuse(Errc::headers_too_large, "headers too large");
  }
  return std::nullopt;
}

HttpHeadScanner::State HttpHeadScanner::scan(std::string_view bytes) {
  for (;;) {
    const auto end = bytes.find('\n', searched_);
    if (end == std::string_view::npos) return need_more(bytes);
    const auto state = check_line(bytes.substr(line_begin_, end - line_begin_));
    if (state == State::refused) return State::refused;
    line_begin_ = searched_ = end + 1;
    if (state) return *state;
  }
}

namespace {

constexpr HttpRefusal unusable_head(std::string_view detail) { return {Errc::invalid_request, detail}; }

std::optional<HttpRefusal> read_length(HttpRequestHead& head, std::string_view value) {
  std::uint64_t size = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), size);
  // from_chars accepts no plus sign, and no minus sign for an unsigned type.
  if (error != std::errc{} || end != value.data() + value.size())
    return unusable_head("Content-Length is not one number");
  head.content_length = size;
  return std::nullopt;
}

/// The headers that determine the length of the body; exactly one of the two may be given, once.
struct Framing {
  int lengths = 0, codings = 0, hosts = 0;
  std::string_view length, coding, host, expect;

  explicit Framing(const HttpRequestHead& head) {
    for (const auto& field : head.fields) add(field);
  }

  void add(const HttpField& field) {
    if (field.known == KnownHeader::host) {
      ++hosts;
      host = field.value;
    } else if (field.known == KnownHeader::expect) {
      expect = field.value;
    } else if (field.known == KnownHeader::content_length) {
      ++lengths;
      length = field.value;
    } else if (field.known == KnownHeader::transfer_encoding) {
      ++codings;
      coding = field.value;
    }
  }
};

std::optional<HttpRefusal> check_length_headers(HttpRequestHead& head, const Framing& framing) {
  if (framing.lengths > 1) return unusable_head("Content-Length is given twice");
  if (framing.lengths > 0 && framing.codings > 0)
    return unusable_head("both Content-Length and Transfer-Encoding");
  if (framing.lengths == 1) return read_length(head, framing.length);
  if (framing.codings == 0) return std::nullopt;
  if (framing.codings > 1) return unusable_head("Transfer-Encoding is given twice");
  if (head.http_1_0) return unusable_head("Transfer-Encoding in an HTTP/1.0 request");
  if (!same_ignoring_case(framing.coding, "chunked"))
    return unusable_head("the Transfer-Encoding header supports only chunked");
  head.chunked = true;
  return std::nullopt;
}

/// "http://host:8001/path" is treated as "/path" only if it names the same host as the Host header.
std::optional<HttpRefusal> check_target(HttpRequestHead& head, const Framing& framing) {
  auto local = head.target;
  if (local.front() != '/' && local != "*") {
    constexpr std::string_view scheme = "http://";
    if (!same_ignoring_case(local.substr(0, scheme.size()), scheme))
      return unusable_head("the URL in the HTTP request line must begin with /");
    local.remove_prefix(scheme.size());
    const auto slash = std::min(local.find_first_of("/?"), local.size());
    if (!same_ignoring_case(local.substr(0, slash), framing.host))
      return unusable_head("the URL in the HTTP request line names a different host than the Host header");
    local.remove_prefix(slash);
    if (local.empty() || local.front() != '/')
      return unusable_head("the URL in the HTTP request line has no path; add at least /");
  }
  if (local == "*" && head.method != "OPTIONS")
    return unusable_head("the URL * in the HTTP request line is allowed only with OPTIONS");
  const auto mark = std::min(local.find('?'), local.size());
  head.path = local.substr(0, mark);
  head.query = local.substr(std::min(mark + 1, local.size()));
  return std::nullopt;
}

std::optional<HttpRefusal> check_host(const HttpRequestHead& head, const Framing& framing) {
  if (framing.hosts > 1) return unusable_head("Host is given twice");
  if (framing.hosts == 0 && !head.http_1_0) return unusable_head("Host is missing");
  return std::nullopt;
}

std::optional<HttpRefusal> check_expectation(HttpRequestHead& head, const Framing& framing) {
  if (framing.expect.empty() || head.http_1_0) return std::nullopt;
  if (!same_ignoring_case(framing.expect, "100-continue"))
    return unusable_head("the Expect header supports only 100-continue");
  head.expects_continue = true;
  return std::nullopt;
}

}  // namespace

std::optional<HttpRefusal> read_head(std::string_view bytes, HttpRequestHead& head) {
  head.clear();
  if (auto refusal = parse_head_grammar(bytes, head)) return refusal;
  const Framing framing(head);
  if (auto refusal = check_host(head, framing)) return refusal;
  if (auto refusal = check_length_headers(head, framing)) return refusal;
  if (auto refusal = check_target(head, framing)) return refusal;
  return check_expectation(head, framing);
}

bool read_usual_head(std::string_view bytes, const HttpLimits& limits, HttpRequestHead& head) {
  constexpr std::size_t usual_size = 4096;  // bounds the fields that are collected before they are counted
  const std::size_t size = std::min({usual_size, limits.request_line, limits.header_line, limits.headers});
  return !read_head(bytes.substr(0, size), head) && head.fields.size() <= limits.header_count;
}

}  // namespace p2p
