// HttpResponseParser: parses one HTTP response with Beast and calls an HttpResponseListener.
#pragma once

#include <optional>
#include <string>

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/beast/http/basic_parser.hpp>

#include "base/text/lower_case.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "net/sockets/byte_buffer.hpp"

namespace p2p {

class HttpResponseParser {
 public:
  enum class State { more, complete, broken };

  explicit HttpResponseParser(HttpResponseListener& listener) : listener_(&listener) { reset(); }

  /// Parses what `buffer` holds and removes it.
  State feed(ByteBuffer& buffer);
  /// The connection has ended, cleanly (`orderly`) or not.
  State end_of_input(bool orderly);

  /// No further callbacks; may be called from a callback.
  void stop() { listener_ = nullptr; }

  [[nodiscard]] bool keeps_alive() const { return parser_->keep_alive(); }
  [[nodiscard]] std::string error() const { return error_.message(); }

 private:
  using Code = boost::system::error_code;
  using Text = boost::core::string_view;
  using Base = boost::beast::http::basic_parser<false>;

  class BeastParser final : public Base {
   public:
    explicit BeastParser(HttpResponseListener*& listener) : listener_(listener) {
      header_limit(16 * 1024);
      body_limit(boost::none);
      eager(true);
    }

   private:
    void on_request_impl(boost::beast::http::verb, Text, Text, int, Code&) override {}
    void on_response_impl(int status, Text, int, Code&) override { head_.status = status; }
    void on_field_impl(boost::beast::http::field, Text name, Text value, Code&) override {
      fields_.append(lower_case(name)).append(": ").append(value.data(), value.size()).append("\r\n");
    }
    void on_header_impl(Code& code) override {
      head_.fields = fields_;
      if (head_.status >= 200) notify(code, [&] { listener_->on_response_head(head_); });
    }
    void on_body_init_impl(const boost::optional<std::uint64_t>&, Code&) override {}
    std::size_t on_body_impl(Text body, Code& code) override {
      notify(code, [&] { listener_->on_response_body({body.data(), body.size()}); });
      return body.size();
    }
    void on_chunk_header_impl(std::uint64_t, Text, Code&) override {}
    std::size_t on_chunk_body_impl(std::uint64_t, Text body, Code& code) override {
      return on_body_impl(body, code);
    }
    void on_finish_impl(Code&) override {}

    void notify(Code& code, auto&& word) {
      if (listener_ != nullptr) word();
      if (listener_ == nullptr) code = boost::asio::error::operation_aborted;
    }

    HttpResponseListener*& listener_;
    HttpResponseHead head_;
    std::string fields_;

   public:
    [[nodiscard]] bool is_interim() const { return head_.status < 200; }
  };

  State broken(const Code& code) {
    error_ = code;
    return State::broken;
  }
  void reset() { parser_.emplace(listener_); }

  HttpResponseListener* listener_;
  std::optional<BeastParser> parser_;
  Code error_;
};

inline HttpResponseParser::State HttpResponseParser::feed(ByteBuffer& buffer) {
  while (!buffer.empty()) {
    Code code;
    buffer.consume(parser_->put(boost::asio::buffer(buffer.data(), buffer.size()), code));
    if (code == boost::beast::http::error::need_more) return State::more;
    if (code) return broken(code);
    if (!parser_->is_done()) continue;
    if (!parser_->is_interim()) return State::complete;
    reset();  // 1xx: the final response is still to come
  }
  return State::more;
}

inline HttpResponseParser::State HttpResponseParser::end_of_input(bool orderly) {
  if (!orderly || !parser_->got_some()) return State::more;
  Code code;
  parser_->put_eof(code);
  if (code) return broken(code);
  return parser_->is_done() ? State::complete : State::broken;
}

}  // namespace p2p
