"""A stand-in for an AWS bucket with Object Lock, which takes an object only with a checksum.

locked_storage.py -H HOST -p PORT
"""

import sys
from collections.abc import Callable, Iterable

from moto.moto_server.werkzeug_app import DomainDispatcherApplication, create_backend_app
from werkzeug import Request, Response, run_simple

REFUSAL = (
    "<Error><Code>InvalidRequest</Code><Message>Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object "
    "requests with Object Lock parameters</Message></Error>"
)
storage = DomainDispatcherApplication(create_backend_app)


def locked(environment: dict, respond: Callable) -> Iterable[bytes]:
    """Passes every other request on to moto."""
    request = Request(environment, populate_request=False)
    checked = any(name.startswith(("HTTP_CONTENT_MD5", "HTTP_X_AMZ_CHECKSUM_")) for name in environment)
    if request.method == "PUT" and request.path.count("/") > 1 and not checked:
        request.get_data()
        return Response(REFUSAL, 400)(environment, respond)
    return storage(environment, respond)


run_simple(sys.argv[2], int(sys.argv[4]), locked, threaded=True)
