// Requests to the server that the page came from.
import {query, set} from './parts.js';

// The credential is kept nowhere else: it goes with the page.
export const account = {credential: null};

export async function ask(what, values, body, proof = account.credential) {
  const headers = {'X-Conclave': 'console'};
  if (proof) headers.Authorization = String.fromCharCode(...new TextEncoder().encode(proof));
  let answer;
  try {
    const address = `${location.origin}${location.pathname.replace(/\/$/, '')}/${what}?${query(values)}`;
    const method = body == null ? 'GET' : 'POST';
    const response = await fetch(address, {method, headers, body, signal: AbortSignal.timeout(15e3)});
    answer = await (response.headers.get('Content-Type') === 'application/octet-stream' ? response.blob() : response.json());
  } catch {
    throw set(new Error('The server does not answer.' + (body == null ? '' : ' The outcome is unknown.')), {isSilence: true});
  }
  if (answer.error) throw new Error(answer.error[0].toUpperCase() + answer.error.slice(1) + '.');
  return answer;
}
