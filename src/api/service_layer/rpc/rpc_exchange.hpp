// RpcExchange: connects one HTTP request with the call that it makes: how the response must look, and what
// happens when the client disconnects. Objects are reused, so a call needs no allocation here.
//
// A streamed response reads items from the method no faster than the client reads bytes, so a slow client
// slows the method down. Of progress reports only the latest is kept until it can be sent. An error before
// the first piece is an ordinary error response; later it is sent as the last piece.
//
// Threads: its own loop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/addresses/client_name.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/rpc/envelope.hpp"
#include "service_layer/rpc/response_format.hpp"

namespace p2p {

enum class ResponseStyle {
  envelope,    ///< /rpc/{service}/{method}: an envelope, with the HTTP status of the error
  local_call,  ///< /local/call: {"result","success"}
};

/// Appends the headers that say where a call ran and how old its result is: X-P2P-Node, X-P2P-Path, Age, and
/// P2P-Outcome if its result means failure.
void append_ran_on_headers(const ApiContext& api, const RpcCall& call, std::string& headers);

class RpcExchange final : public RpcCall, public HttpExchangeListener, private detail::ProgressListener {
 public:
  RpcExchange(ApiContext& api, RpcExchanges& pool) : api_(api), pool_(pool) {}

  /// The format of the response; set before `run` or `refuse`.
  ResponseStyle style = ResponseStyle::envelope;
  EnvelopeShape shape = EnvelopeShape::plain;
  EnvelopeId id;
  bool notification = false;  ///< JSON-RPC 2.0 without an id: responds 204
  bool meta = false;          ///< ?meta=1: add details about the call

  void bind(const Request& request, HttpExchange& exchange);
  /// Chooses a streamed format or JSON. Call it after the members above are set and before `run`.
  void set_format(ResponseFormat format);
  void run(CallRequest request);
  /// Responds with an error that was found before the call.
  void refuse(const Error& error);

  void on_result(Result<Value> result) override;
  void items_ready() override;
  [[nodiscard]] std::string peer() const override { return client_.text(); }
  [[nodiscard]] std::string_view http_route() const noexcept override {
    return route_ == nullptr ? std::string_view() : route_->pattern;
  }
  void on_client_disconnected() override { api_.rpc.cancel(*this); }

 private:
  void write_ok(const Value& result);
  int write_failure(const Error& failure);
  void respond(int status, ResponseFormat body_format);
  void finish();
  [[nodiscard]] Error result_too_large();
  // For streamed responses (rpc_exchange_pieces.cpp).
  void progressed(double value, std::string_view text) override;
  void send_items();
  void write_item(const Value& item);
  void write_progress();
  void write_pending_progress();
  void send_piece();
  void send_last_piece(const Result<Value>& result);
  void continue_when_writable();
  [[nodiscard]] bool has_room() const { return !stream_begun_ || exchange_->queued() < stream_buffer_limit; }
  [[nodiscard]] std::string meta_text() const;

  ApiContext& api_;
  RpcExchanges& pool_;
  HttpExchange* exchange_ = nullptr;
  const Route* route_ = nullptr;
  ClientName client_;
  TraceId trace_{};
  Instant started_{};
  Role caller_role_ = Role::none;
  std::string request_path_, service_;
  Instant call_started_{};  ///< start of the call; set only with ?meta=1
  bool in_call_ = false, done_ = false, watching_ = false, gzip_ = false;
  bool asks_to_repeat_ = false;  // of HttpResponse

  ResponseFormat format_ = ResponseFormat::json;
  bool stream_begun_ = false;      ///< the first piece was sent
  bool progress_pending_ = false;  ///< progress_ and progress_text_ are not sent yet
  double progress_ = 0;
  std::string progress_text_;
  std::optional<Error> failure_;  ///< an error found here, for which the call is being cancelled
  std::uint64_t use_count_ = 0;   ///< counts the requests served, so that jobs of an earlier one are ignored
};

class RpcExchanges {
 public:
  explicit RpcExchanges(ApiContext& api) : api_(api) {}
  [[nodiscard]] RpcExchange& acquire();
  void release(RpcExchange& exchange) { free_.push_back(&exchange); }

 private:
  ApiContext& api_;
  std::vector<std::unique_ptr<RpcExchange>> all_;
  std::vector<RpcExchange*> free_;
};

}  // namespace p2p
