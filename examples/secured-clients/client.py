import json
import os
import ssl
from pathlib import Path
from urllib.request import Request, urlopen

tls = ssl.create_default_context(cafile=os.environ["CAUCUS_CA_FILE"])
tls.verify_flags |= ssl.VERIFY_X509_STRICT  # the default from Python 3.13 on
token = Path(os.environ["CAUCUS_TOKEN_FILE"]).read_text().strip()


def call(path, body=None):
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    request = Request(os.environ["CAUCUS_ENDPOINT"] + path, body and json.dumps(body).encode(), headers)
    with urlopen(request, context=tls, timeout=10) as response:
        return json.load(response)


call("/api/write", {"key": "greeting", "value": "hello from python3"})
print(call("/api/consistent_read/greeting")["value"])
