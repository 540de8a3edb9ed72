// The fixed parts of the Python stubs. They describe proxy.py of sdk/python and of sdk/client to type checkers.
//
// A method called `list` or `Any` hides that name in its class. So the classes of services use only names that begin with
// an underscore, which no method's does.
#pragma once

#include <string_view>

namespace p2p::stubs {

inline constexpr std::string_view python_common = R"(
if TYPE_CHECKING:
    from builtins import list as _list, str as _str
    from typing import Any as _Any, Literal as _Literal, overload as _overload

    _R = TypeVar("_R", covariant=True)
    _Self = TypeVar("_Self")
    _Call = Coroutine[Any, Any, _T]

    class _UnknownService: ...

    class _Rows(Sequence[_T]):
        def __iter__(self) -> Iterator[_T]: ...
        @_overload
        def __getitem__(self, index: int) -> _T: ...
        @_overload
        def __getitem__(self: _Self, index: slice) -> _Self: ...

    class _Options:
        def timeout(self: _Self, seconds: float) -> _Self: ...
        def idempotent(self: _Self) -> _Self: ...
)";

inline constexpr std::string_view python_service_start = R"(        def as_service(self: _Self) -> _Self: ...

    import service_framework as _sdk
    from service_framework import NodeAnswer as _UntypedAnswer, SimpleLocalProxy as _UntypedProxy

    class _Stream(Coroutine[Any, Any, list[_T]], AsyncIterable[_T]): ...

    class _Success(_UntypedAnswer, Generic[_T]):
        success: Literal[True]
        result: _T

    class _Failure(_UntypedAnswer, Generic[_T]):
        success: Literal[False]
        result: Union[_T, None]

    class _Answers(_Rows[Union[_Success[_T], _Failure[_T]]], list[_UntypedAnswer]):
        """Has typed results, and is still accepted in place of the SDK's list."""

    class _ItemSuccess(_sdk.ItemAnswer, Generic[_T]):
        success: Literal[True]
        result: _T

    class _ItemFailure(_sdk.ItemAnswer, Generic[_T]):
        success: Literal[False]
        result: Union[_T, None]

    class _Method(_Options, Generic[_T]):
        def all(self, selector: str = ..., **options: Any) -> Any: ...
        def explain(self) -> _Call[dict[str, Any]]: ...
        def map(self, items: Union[Iterable[Any], AsyncIterable[Any]], /, *, ordered: bool = ...,
                per_node: int = ...) -> AsyncGenerator[Union[_ItemSuccess[_T], _ItemFailure[_T]], None]: ...
)";

inline constexpr std::string_view python_client_start = R"(
    import p2p_client as _sdk
    from p2p_client import CallResult as _UntypedAnswer
    from p2p_client.proxy import Proxy as _GenericProxy
    _UntypedProxy = _GenericProxy[Any]

    class _Success(_UntypedAnswer, Generic[_T]):
        ok: Literal[True]
        result: _T

    class _Failure(_UntypedAnswer, Generic[_T]):
        ok: Literal[False]
        result: Union[_T, None]

    class _Successes(_Rows[_Success[_T]], _sdk.Results[_UntypedAnswer]): ...

    class _Answers(_Rows[Union[_Success[_T], _Failure[_T]]], _sdk.Results[_UntypedAnswer]):
        """Has typed results, and is still accepted in place of the SDK's list."""
        def check(self) -> _Successes[_T]: ...

    class _Method(_Options, Generic[_T]):
        def all(self, selector: str = ..., **options: Any) -> Any: ...
)";

inline constexpr std::string_view python_service_end = R"(
    class BaseService(_sdk.BaseService):
        proxy: Proxy
else:
    from service_framework import BaseService, SimpleLocalProxy as Proxy
)";

inline constexpr std::string_view python_cluster = R"(
    class Cluster(_sdk.Cluster):
        @property
        def proxy(self) -> Proxy: ...
        def __enter__(self: _Self) -> _Self: ...
)";

inline constexpr std::string_view python_async_cluster = R"(
    class AsyncCluster(_sdk.AsyncCluster):
        @property
        def proxy(self) -> AsyncProxy: ...
        async def __aenter__(self: _Self) -> _Self: ...
)";

inline constexpr std::string_view python_client_end = R"(else:
    from p2p_client import AsyncCluster, Cluster
    from p2p_client.proxy import Proxy, Proxy as AsyncProxy
)";

}  // namespace p2p::stubs
