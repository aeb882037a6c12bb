"""An application that signs users in with OpenID Connect."""

import json
from urllib.parse import urlencode

from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.asymmetric.padding import PKCS1v15
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.hashes import SHA256

from it.phones import bytes_of, sha, text_of
from released.clients import CALLBACK, query_of

# Stored codes were requested with these values.
VERIFIER = "v" * 43
REQUEST = {
    "response_type": "code",
    "scope": "openid profile email groups",
    "nonce": "n",
    "code_challenge": text_of(sha(VERIFIER.encode())),
    "code_challenge_method": "S256",
}


def verified(id_token, keys):
    """Returns the header's fields and the claims. Fails unless one of these JSON Web Keys made the signature."""
    header, claims, signature = map(bytes_of, id_token.split("."))
    header, message = json.loads(header), id_token.rpartition(".")[0].encode()
    key = next((key for key in keys if (key["kid"], key["alg"]) == (header["kid"], header["alg"])), None)
    assert key, f"the signing key is unknown: {header}"
    numbers = {name: int.from_bytes(bytes_of(key[name])) for name in key.keys() & {"e", "n", "x", "y"}}
    if key["alg"] == "RS256":
        rsa.RSAPublicNumbers(**numbers).public_key().verify(signature, message, PKCS1v15(), SHA256())
    else:
        signature = encode_dss_signature(int.from_bytes(signature[:32]), int.from_bytes(signature[32:]))
        public_key = ec.EllipticCurvePublicNumbers(**numbers, curve=ec.SECP256R1()).public_key()
        public_key.verify(signature, message, ec.ECDSA(SHA256()))
    return header | json.loads(claims)


class RelyingParty:
    """A client and its user's browser. A public client has no secret."""

    def __init__(self, browser, name, secret=None):
        self.browser, self.client = browser, {"client_id": name, "redirect_uri": CALLBACK}
        self.credentials = {"client_secret": secret} if secret else {}

    def visit(self, endpoint, method="GET", **parameters):
        if method == "GET":
            self.browser.visit(f"/oidc/{endpoint}?{urlencode(parameters)}")
        else:
            # Browsers withhold their cookies from another site's POST, but not from the redirect that follows.
            with self.browser.open(method, f"/oidc/{endpoint}", parameters, {"Cookie": ""}) as reply:
                self.browser.visit(reply.headers["Location"])

    def authorize(self, **parameters):
        """Returns the parameters of the redirect to the client, or None if the browser shows a page."""
        self.visit("authorize", **self.client | REQUEST | parameters)
        return query_of(self.browser.location) if self.browser.location.startswith(CALLBACK) else None

    def sign_in(self, user, otp):
        """Returns the reply of the token endpoint."""
        self.authorize()
        self.browser.submit("password", username=user, password="geheim").submit("otp", otp=otp)
        assert self.browser.location.startswith(CALLBACK), self.browser.page
        return self.redeem(query_of(self.browser.location)["code"])

    def redeem(self, code):
        return self.request_tokens(grant_type="authorization_code", code=code, code_verifier=VERIFIER)

    def refresh(self, issued):
        return self.request_tokens(grant_type="refresh_token", refresh_token=issued["refresh_token"])

    def request_tokens(self, **grant):
        return json.loads(self.browser.send("POST", "/oidc/token", self.client | self.credentials | grant)[1])

    def userinfo(self, issued):
        """Returns the claims, or None if the access token is rejected."""
        status, text = self.browser.send("GET", "/oidc/userinfo", headers={"Authorization": f"Bearer {issued['access_token']}"})
        assert status in (200, 401), text
        return json.loads(text) if status == 200 else None

    def keys(self):
        return json.loads(self.browser.text("/oidc/jwks"))["keys"]
