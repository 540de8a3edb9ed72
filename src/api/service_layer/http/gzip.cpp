#include "service_layer/http/gzip.hpp"

#include <zlib.h>

#include "base/text/trimmed.hpp"
#include "net/http/http_head.hpp"

namespace p2p {
namespace {

/// "q=0", "q=0.0", "q=0.000": not acceptable.
bool is_zero(std::string_view weight) {
  if (weight.size() < 3 || (weight[0] != 'q' && weight[0] != 'Q') || weight[1] != '=') return false;
  return weight.substr(2).find_first_not_of("0.") == weight.npos;
}

}  // namespace

bool accepts_gzip(std::string_view accept_encoding) noexcept {
  bool by_star = false;
  while (!accept_encoding.empty()) {
    const auto item = accept_encoding.substr(0, accept_encoding.find(','));
    accept_encoding.remove_prefix(std::min(accept_encoding.size(), item.size() + 1));
    const auto semicolon = item.find(';');
    const auto coding = trimmed(item.substr(0, semicolon));
    const bool accepted = semicolon == item.npos || !is_zero(trimmed(item.substr(semicolon + 1)));
    if (same_ignoring_case(coding, "gzip") || same_ignoring_case(coding, "x-gzip")) return accepted;
    if (coding == "*") by_star = accepted;
  }
  return by_star;
}

std::string gzip(std::string_view body) {
  z_stream stream{};
  constexpr int with_gzip_head = 15 + 16, memory = 8;
  if (deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, with_gzip_head, memory, Z_DEFAULT_STRATEGY) != Z_OK)
    return {};
  std::string out(body.size(), '\0');  // a larger result would be useless
  stream.next_in =
      reinterpret_cast<Bytef*>(const_cast<char*>(body.data()));  // NOLINT: zlib's const is younger
  stream.avail_in = static_cast<uInt>(body.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  const bool is_complete = deflate(&stream, Z_FINISH) == Z_STREAM_END;
  out.resize(is_complete ? stream.total_out : 0);
  deflateEnd(&stream);
  return out;
}

std::string gunzip(std::string_view compressed) {
  z_stream stream{};
  constexpr int with_gzip_head = 15 + 16;
  if (inflateInit2(&stream, with_gzip_head) != Z_OK) return {};
  stream.next_in =
      reinterpret_cast<Bytef*>(const_cast<char*>(compressed.data()));  // NOLINT: zlib's const is younger
  stream.avail_in = static_cast<uInt>(compressed.size());
  std::string text;
  int state = Z_OK;
  while (state == Z_OK) {
    text.resize(text.size() + 64 * 1024);
    stream.next_out = reinterpret_cast<Bytef*>(text.data() + stream.total_out);
    stream.avail_out = static_cast<uInt>(text.size() - stream.total_out);
    state = inflate(&stream, Z_NO_FLUSH);
  }
  text.resize(state == Z_STREAM_END ? stream.total_out : 0);
  inflateEnd(&stream);
  return text;
}

void respond_maybe_gzipped(HttpExchange& exchange, bool accepted, HttpResponse response) {
  std::string small, headers;
  if (accepted && response.body.size() > min_gzip_bytes && response.body.size() <= max_gzip_bytes)
    small = gzip(response.body);
  if (!small.empty()) {
    headers.append(response.headers).append("Content-Encoding: gzip\r\nVary: Accept-Encoding\r\n");
    response.headers = headers;
    response.body = small;
  }
  exchange.respond(response);
}

}  // namespace p2p
